//! Positions boxes and labelled edges: with the crate `dagre`, or with [`layers`](super::layers) where that would be slow.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use dagre::graph::{Graph, GraphOptions};
use dagre::layout::types::{Align, LabelPos};
use dagre::{EdgeLabel, LayoutOptions, NodeLabel, RankDir};

use super::layers::Layers;

/// A drawing that is wider than this, in pixels, is also tried from left to right.
const WIDTH_MAX: f64 = 1_150.0;
/// A drawing with more edges than this cannot be read.
const EDGES_MAX: usize = 300;
/// The time that `dagre` takes grows much faster than the total length of the edges, in layers.
const DAGRE_LENGTH_MAX: usize = 60;
pub(super) const MARGIN: f64 = 6.0;
/// The most layouts that are cached.
const CACHED_MAX: usize = 256;

/// A width and a height in pixels.
pub(super) type Size = (u32, u32);
pub(super) type Point = (f64, f64);

/// The input of a layout. It does not depend on the cluster's state, so boxes stay in place while their colours change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Shape {
    pub boxes: Vec<Size>,
    /// The indexes of two boxes, and the size of the label.
    pub edges: Vec<(usize, usize, Size)>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Layout {
    pub size: Point,
    /// The top left corner of each box.
    pub boxes: Vec<Point>,
    /// The points of each edge, and the centre of its label.
    pub edges: Vec<(Vec<Point>, Point)>,
}

static CACHE: Mutex<BTreeMap<Shape, Option<Arc<Layout>>>> = Mutex::new(BTreeMap::new());

/// `None` if the graph is too large, or if the library fails.
pub(super) fn layout(shape: &Shape) -> Option<Arc<Layout>> {
    if shape.edges.len() > EDGES_MAX {
        return None;
    }
    if let Some(known) = CACHE.lock().ok().and_then(|cache| cache.get(shape).cloned()) {
        return known;
    }
    // The library panics if one of its assumptions does not hold. The rest of the page must still be served.
    let layers = Layers::of(shape);
    let attempt = |direction| {
        if layers.total_length() > DAGRE_LENGTH_MAX {
            return Some(layers.layout(direction == RankDir::LR));
        }
        std::panic::catch_unwind(|| compute(shape, direction)).ok().flatten()
    };
    let vertical = attempt(RankDir::TB);
    let is_narrow = vertical.as_ref().is_some_and(|layout| layout.size.0 <= WIDTH_MAX);
    let horizontal = if is_narrow { None } else { attempt(RankDir::LR) };
    let narrowest = vertical
        .into_iter()
        .chain(horizontal)
        .min_by(|one, other| one.size.0.total_cmp(&other.size.0))
        .map(Arc::new);
    if let Ok(mut cache) = CACHE.lock() {
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.insert(shape.clone(), narrowest.clone());
    }
    narrowest
}

fn compute(shape: &Shape, rankdir: RankDir) -> Option<Layout> {
    // Breaking a cycle can create parallel edges.
    let mut graph = Graph::with_options(GraphOptions { directed: true, multigraph: true, compound: false });
    for (index, (width, height)) in shape.boxes.iter().enumerate() {
        let label =
            NodeLabel { width: f64::from(*width), height: f64::from(*height), ..NodeLabel::default() };
        graph.set_node(index.to_string(), Some(label));
    }
    for (from, to, (width, height)) in &shape.edges {
        let (width, height) = (f64::from(*width), f64::from(*height));
        let label = EdgeLabel { width, height, labelpos: LabelPos::Center, ..EdgeLabel::default() };
        graph.set_edge(from.to_string(), to.to_string(), Some(label), None);
    }
    // A wide graph becomes a tall one, which should begin at the top of the page.
    let (align, ranksep) = if rankdir == RankDir::LR { (Some(Align::UL), 130.0) } else { (None, 56.0) };
    let options = LayoutOptions {
        rankdir,
        align,
        nodesep: 20.0,
        edgesep: 10.0,
        ranksep,
        tie_keep_first: true,
        marginx: MARGIN,
        marginy: MARGIN,
        ..LayoutOptions::default()
    };
    dagre::layout(&mut graph, Some(options));
    let mut size: Point = (0.0, 0.0);
    let mut cover = |(x, y): Point, (width, height): Size| {
        size = (
            size.0.max(x + f64::from(width) / 2.0 + MARGIN),
            size.1.max(y + f64::from(height) / 2.0 + MARGIN),
        );
    };
    let (mut boxes, mut edges) = (Vec::new(), Vec::new());
    for (index, own) in shape.boxes.iter().enumerate() {
        let node = graph.node(&index.to_string())?;
        cover((node.x?, node.y?), *own);
        boxes.push((node.x? - f64::from(own.0) / 2.0, node.y? - f64::from(own.1) / 2.0));
    }
    for (from, to, label) in &shape.edges {
        let edge = graph.edge(&from.to_string(), &to.to_string(), None)?;
        let mut points: Vec<Point> = edge.points.iter().map(|point| (point.x, point.y)).collect();
        let centre = (edge.x?, edge.y?);
        // Labels are wide, so a steep line must turn before and after its own, or it would cross those of its neighbours.
        if let Some(at) = points.iter().position(|point| *point == centre).filter(|_| rankdir == RankDir::LR)
        {
            let half = (f64::from(label.0) / 2.0 + 20.0).copysign(centre.0 - points[0].0);
            points.splice(at..=at, [(centre.0 - half, centre.1), (centre.0 + half, centre.1)]);
        }
        points.iter().for_each(|point| cover(*point, (0, 0)));
        cover(centre, *label);
        edges.push((points, centre));
    }
    Some(Layout { size, boxes, edges })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The graphs have cycles.
    #[test]
    fn boxes_of_random_graphs_do_not_overlap() {
        let mut seed = 7_u64;
        let mut random = |below: usize| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            usize::try_from(seed >> 40).unwrap() % below
        };
        for round in 0..70 {
            // The last ones are too large for dagre.
            let count = if round < 60 { 2 + random(9) } else { 40 + random(110) };
            let boxes: Vec<Size> = (0..count).map(|_| (200, [46, 140][random(2)])).collect();
            let mut ends: Vec<(usize, usize)> = (1..count).map(|to| (random(to), to)).collect();
            ends.extend((0..count).map(|_| (random(count), random(count))).filter(|(from, to)| from != to));
            let shape =
                Shape { boxes, edges: ends.into_iter().map(|(from, to)| (from, to, (70, 20))).collect() };
            let layout = layout(&shape).unwrap_or_else(|| panic!("{shape:?}"));
            for ((from, to, _), (points, _)) in shape.edges.iter().zip(&layout.edges) {
                for (index, (x, y)) in [(*from, points[0]), (*to, points[points.len() - 1])] {
                    let ((left, top), height) = (layout.boxes[index], f64::from(shape.boxes[index].1));
                    assert!(
                        (left - 1.0..=left + 201.0).contains(&x)
                            && (top - 1.0..=top + height + 1.0).contains(&y)
                    );
                }
            }
            for (one, (x, y)) in layout.boxes.iter().enumerate() {
                assert!(*x >= 0.0 && *y >= 0.0 && x + 200.0 <= layout.size.0, "{shape:?}");
                for (other, (other_x, other_y)) in layout.boxes.iter().enumerate().take(one) {
                    let is_above =
                        |top: f64, index: usize, below: f64| top + f64::from(shape.boxes[index].1) <= below;
                    assert!(
                        (x - other_x).abs() >= 200.0
                            || is_above(*y, one, *other_y)
                            || is_above(*other_y, other, *y),
                        "{shape:?}"
                    );
                }
            }
        }
    }
}
