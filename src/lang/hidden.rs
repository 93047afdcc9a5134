//! Characters that must not reach the terminal.

/// Whether a character moves the cursor, changes the text direction or is invisible. Texts from hosts, certificates and
/// files must not have any when they are shown.
pub fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
            | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}
