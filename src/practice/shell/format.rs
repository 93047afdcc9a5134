//! Tables, times and sizes, as the real tools print them.

/// A row of a table, from values of different types.
macro_rules! row {
    ($($cell:expr),* $(,)?) => { vec![$($cell.to_string()),*] };
}
pub(super) use row;

pub type Row = Vec<String>;

fn widths(rows: &[Row]) -> Vec<usize> {
    let width = |column| rows.iter().filter_map(|row| row.get(column)).map(String::len).max().unwrap_or(0);
    (0..rows.first().map_or(0, Vec::len)).map(width).collect()
}

fn with_head(head: &str, rows: &[Row]) -> Vec<Row> {
    [&[head.split(", ").map(str::to_owned).collect()], rows].concat()
}

/// Left-aligned columns, as kubectl prints them. `head` has the titles, separated by commas.
pub fn columns(head: &str, rows: &[Row]) -> Vec<String> {
    let rows = with_head(head, rows);
    let widths = widths(&rows);
    let line = |row: &Row| {
        let cells: Vec<_> = row.iter().zip(&widths).map(|(cell, width)| pad(cell, *width)).collect();
        cells.join("   ").trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}

fn pad(cell: &str, width: usize) -> String {
    cell.to_owned() + &" ".repeat(width - cell.len())
}

/// A table with borders, as etcdctl prints it.
pub fn boxed(head: &str, rows: &[Row]) -> Vec<String> {
    let rows = with_head(head, rows);
    let widths: Vec<_> = widths(&rows).into_iter().map(|width| width.min(1000)).collect();
    let rule = widths.iter().fold("+".to_owned(), |rule, width| rule + &"-".repeat(width + 2) + "+");
    let line = |row: &Row, is_head: bool| {
        let cell = |(cell, width): (&String, &usize)| {
            if is_head { format!("{cell:^width$}") } else { format!("{cell:>width$}") }
        };
        format!("| {} |", row.iter().zip(&widths).map(cell).collect::<Vec<_>>().join(" | "))
    };
    let mut lines = vec![rule.clone(), line(&rows[0], true), rule.clone()];
    lines.extend(rows[1..].iter().map(|row| line(row, false)));
    lines.push(rule);
    lines
}

pub fn time(seconds: i64, format: &str) -> String {
    jiff::Timestamp::from_second(seconds).unwrap_or_default().strftime(format).to_string()
}

/// A duration in its largest unit, such as `5m`.
pub fn age(seconds: i64) -> String {
    match seconds.max(0) {
        seconds @ ..120 => format!("{seconds}s"),
        120..7200 => format!("{}m", seconds / 60),
        7200..172_800 => format!("{}h", seconds / 3600),
        172_800..63_072_000 => format!("{}d", seconds / 86_400),
        _ => format!("{}y", seconds / 31_536_000),
    }
}

fn scaled(bytes: u64, base: u64, units: [&str; 4]) -> String {
    let power = bytes.max(1).ilog(base).min(3);
    let tenths = bytes * 10 / base.pow(power);
    let unit = units[power as usize];
    if power > 0 && tenths < 100 {
        format!("{}.{}{unit}", tenths / 10, tenths % 10)
    } else {
        format!("{}{unit}", tenths / 10)
    }
}

/// A size as `df -h` prints it.
pub fn binary_size(bytes: u64) -> String {
    scaled(bytes, 1024, ["", "K", "M", "G"])
}

/// A size as etcdctl prints it.
pub fn decimal_size(bytes: i64) -> String {
    scaled(bytes.unsigned_abs(), 1000, [" B", " kB", " MB", " GB"])
}

/// Reads a size such as `200M` or `1.5G`, with one decimal place.
pub fn parse_size(text: &str) -> Option<u64> {
    let number = text.trim_end_matches(['K', 'M', 'G']);
    let power = ["", "K", "M", "G"].iter().position(|unit| *unit == &text[number.len()..])?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    let tenths: u64 = format!("{whole}{}", fraction.get(..1)?).parse().ok()?;
    Some(tenths.checked_mul(1 << (10 * power))? / 10)
}
