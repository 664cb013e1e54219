//! A simple layered layout for large graphs. It takes time in proportion to the total length of the edges, and leaves more
//! crossings than `dagre`.
//!
//! Boxes are in the even rows. An edge has a waypoint in each row between its ends, and the middle odd one holds its label.

use super::layout::{Layout, MARGIN, Point, Shape, Size};

/// How often the rows are sorted by the positions of their neighbours, alternately from the first and from the last.
const SWEEPS: usize = 6;
/// The distances between the items of a row, and between rows, in pixels.
const ITEM_GAP: f64 = 12.0;
const ROW_GAP: f64 = 28.0;

/// A box, a label or a plain waypoint.
#[derive(Debug, Default)]
struct Item {
    size: Size,
    /// The connected items in the previous row and in the next one.
    neighbours: [Vec<usize>; 2],
}

#[derive(Debug)]
pub(super) struct Layers {
    /// The boxes come first.
    items: Vec<Item>,
    box_count: usize,
    rows: Vec<Vec<usize>>,
    /// The items of each edge in its own direction, and the one that holds the label.
    paths: Vec<(Vec<usize>, usize)>,
}

/// The layer of each box. An edge leads to a later layer, unless it closes a cycle.
fn ranks(shape: &Shape) -> Vec<usize> {
    let count = shape.boxes.len();
    let (mut neighbours, mut waiting) = (vec![Vec::new(); count], vec![0_usize; count]);
    for &(from, to, _) in &shape.edges {
        neighbours[from].push((to, true));
        neighbours[to].push((from, false));
        waiting[to] += 1;
    }
    let mut ranks: Vec<Option<usize>> = vec![None; count];
    while let Some(next) = (0..count).filter(|at| ranks[*at].is_none()).min_by_key(|at| waiting[*at]) {
        let placed = neighbours[next].iter().filter_map(|(other, _)| ranks[*other]);
        ranks[next] = Some(placed.max().map_or(0, |last| last + 1));
        for (to, _) in neighbours[next].iter().filter(|(_, is_outgoing)| *is_outgoing) {
            waiting[*to] -= 1;
        }
    }
    ranks.into_iter().flatten().collect()
}

impl Layers {
    pub fn of(shape: &Shape) -> Layers {
        let ranks = ranks(shape);
        let mut items: Vec<Item> =
            shape.boxes.iter().map(|size| Item { size: *size, ..Item::default() }).collect();
        let mut rows = vec![Vec::new(); 2 * ranks.iter().max().unwrap_or(&0) + 1];
        for (index, rank) in ranks.iter().enumerate() {
            rows[2 * rank].push(index);
        }
        let mut paths = Vec::new();
        for &(from, to, label_size) in &shape.edges {
            let (first, last) = if ranks[from] <= ranks[to] { (from, to) } else { (to, from) };
            let label_row = 2 * ((ranks[first] + ranks[last].saturating_sub(1)) / 2) + 1;
            let (mut path, mut label) = (vec![first], first);
            for (number, row) in rows.iter_mut().enumerate().take(2 * ranks[last]).skip(2 * ranks[first] + 1)
            {
                if number == label_row {
                    label = items.len();
                }
                path.push(items.len());
                row.push(items.len());
                items.push(Item {
                    size: if number == label_row { label_size } else { (0, 0) },
                    ..Item::default()
                });
            }
            path.push(last);
            for pair in path.windows(2) {
                items[pair[0]].neighbours[1].push(pair[1]);
                items[pair[1]].neighbours[0].push(pair[0]);
            }
            if first != from {
                path.reverse();
            }
            paths.push((path, label));
        }
        Layers { items, box_count: shape.boxes.len(), rows, paths }
    }

    /// The sum of the numbers of layers that the edges span.
    pub fn total_length(&self) -> usize {
        self.paths.iter().map(|(path, _)| path.len() / 2).sum()
    }

    /// The centre of each item along its row, with the middle of each row at 0.
    fn positions(&self, breadth: impl Fn(usize) -> f64) -> Vec<f64> {
        let mut positions = vec![0.0; self.items.len()];
        let pack = |row: &[usize], positions: &mut [f64]| {
            let mut at = -row.iter().map(|item| breadth(*item) + ITEM_GAP).sum::<f64>() / 2.0;
            for item in row {
                positions[*item] = at + breadth(*item) / 2.0;
                at += breadth(*item) + ITEM_GAP;
            }
        };
        let mut rows = self.rows.clone();
        rows.iter().for_each(|row| pack(row, &mut positions));
        for sweep in 0..SWEEPS {
            for row in &mut rows {
                for &item in row.iter() {
                    let neighbours = &self.items[item].neighbours[sweep % 2];
                    let (sum, count) = neighbours
                        .iter()
                        .fold((0.0, 0.0), |(sum, count), other| (sum + positions[*other], count + 1.0));
                    if !neighbours.is_empty() {
                        positions[item] = sum / count;
                    }
                }
                row.sort_by(|one, other| positions[*one].total_cmp(&positions[*other]));
                pack(row, &mut positions);
            }
            rows.reverse();
        }
        positions
    }

    /// The rows run from top to bottom, or with `is_horizontal` from left to right.
    pub fn layout(&self, is_horizontal: bool) -> Layout {
        // Below, a point is the distance along a row and the distance across the rows.
        let turned = |(x, y): Point| if is_horizontal { (y, x) } else { (x, y) };
        let extent =
            |item: usize| turned((f64::from(self.items[item].size.0), f64::from(self.items[item].size.1)));
        let along = self.positions(|item| extent(item).0);
        let start =
            (0..self.items.len()).map(|item| along[item] - extent(item).0 / 2.0).fold(0.0, f64::min) - MARGIN;
        let end =
            (0..self.items.len()).map(|item| along[item] + extent(item).0 / 2.0).fold(0.0, f64::max) + MARGIN;

        // The centre of each item, and half the depth of its row.
        let mut places = vec![((0.0, 0.0), 0.0); self.items.len()];
        let mut across = MARGIN;
        for row in &self.rows {
            let half = row.iter().map(|item| extent(*item).1).fold(0.0, f64::max) / 2.0;
            for &item in row {
                places[item] = ((along[item] - start, across + half), half);
            }
            across += 2.0 * half + ROW_GAP;
        }

        let corner = |item: usize| {
            let ((x, y), (breadth, depth)) = (places[item].0, extent(item));
            turned((x - breadth / 2.0, y - depth / 2.0))
        };
        let edge = |(path, label): &(Vec<usize>, usize)| {
            let (from, to) = (path[0], path[path.len() - 1]);
            let sign = if places[from].0.1 <= places[to].0.1 { 1.0 } else { -1.0 };
            let point =
                |item: usize, offset: f64| turned((places[item].0.0, places[item].0.1 + sign * offset));
            let mut points = vec![point(from, extent(from).1 / 2.0)];
            // A line runs straight through a row, so that it crosses none of the row's boxes and labels.
            for &item in &path[1..path.len() - 1] {
                points.extend([point(item, -places[item].1), point(item, places[item].1)]);
            }
            points.push(point(to, -extent(to).1 / 2.0));
            points.dedup();
            (points, point(*label, 0.0))
        };
        Layout {
            size: turned((end - start, across - ROW_GAP + MARGIN)),
            boxes: (0..self.box_count).map(corner).collect(),
            edges: self.paths.iter().map(edge).collect(),
        }
    }
}
