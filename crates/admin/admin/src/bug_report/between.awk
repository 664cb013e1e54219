# Lines of a log between two times, `from` and `to`, each as month, day, hour, minute and second (1220225959). Lines begin
# with "Dec 20 22:59:59" or "2026-12-20T22:59:59"; one without a time belongs to the line before it.
function six_digits(text) {
    gsub(/[^0-9]/, "", text)
    return substr(text, 1, 6)
}
BEGIN {
    count = split("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec", names, " ")
    for (i = 1; i <= count; i++) month[names[i]] = sprintf("%02d", i)
}
{
    time = ""
    if ($1 in month) time = month[$1] sprintf("%02d", $2) six_digits($3)
    else if ($1 ~ /^[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9]T/)
        time = substr($1, 6, 2) substr($1, 9, 2) six_digits(substr($1, 12, 8))
    # The turn of the year may lie between the two.
    if (length(time) == 10) {
        is_late_enough = (time "" >= from "")
        is_early_enough = (time "" <= to "")
        is_wanted = (from "" <= to "") ? is_late_enough && is_early_enough : is_late_enough || is_early_enough
    }
}
is_wanted { print }
