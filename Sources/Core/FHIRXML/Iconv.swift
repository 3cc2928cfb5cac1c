import Glibc

/// Converts text from a named character set, by glibc's iconv.
package enum Iconv {
    /// The text in UTF-8; `nil` if the set is unknown, or the bytes are not text in it.
    ///
    /// - Parameter isLossy: Whether a byte that is no character becomes U+FFFD instead.
    package static func utf8(_ bytes: [UInt8], from name: String, isLossy: Bool = false) -> [UInt8]?
    {
        // After a slash, iconv reads options.
        guard !name.contains("/"), let converter = iconv_open("UTF-8", name),
            Int(bitPattern: converter) != -1
        else { return nil }
        defer { iconv_close(converter) }
        let replacement = Array("\u{fffd}".utf8)
        var input = bytes
        var output = [UInt8](repeating: 0, count: 4 * bytes.count)
        var left = input.count
        var room = output.count
        input.withUnsafeMutableBytes { input in
            output.withUnsafeMutableBytes { output in
                var source = input.baseAddress?.assumingMemoryBound(to: CChar.self)
                var target = output.baseAddress?.assumingMemoryBound(to: CChar.self)
                while iconv(converter, &source, &left, &target, &room) == -1 {
                    guard isLossy, left > 0, room >= replacement.count else { return }
                    for byte in replacement {
                        target?.pointee = CChar(bitPattern: byte)
                        target = target?.successor()
                    }
                    room -= replacement.count
                    source = source?.successor()
                    left -= 1
                }
                // Code page 1255 holds a letter back, in case a vowel point follows.
                iconv(converter, nil, nil, &target, &room)
            }
        }
        output.removeLast(room)
        return left == 0 ? output : nil
    }
}
