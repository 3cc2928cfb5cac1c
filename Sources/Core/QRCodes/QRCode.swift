import CQREncode

/// A QR code (ISO/IEC 18004) as libqrencode makes it.
package struct QRCode {
    /// Modules on each side.
    private let size: Int
    /// Row by row.
    private let isDark: [Bool]

    /// Light modules around a code, without which readers do not find it (ISO/IEC 18004).
    private static let margin = 4

    /// `nil` if the text does not fit in one code. Digits and capitals are the most compact.
    package init?(_ text: String) {
        // A quarter of it may be lost: paper is folded, and gets wet.
        guard let code = QRcode_encodeString(text, 0, QR_ECLEVEL_Q, QR_MODE_8, 1) else {
            return nil
        }
        defer { QRcode_free(code) }
        let size = Int(code.pointee.width)
        guard let modules = code.pointee.data else { return nil }
        self.size = size
        // The lowest bit is the colour, the others are the library's own.
        isDark = UnsafeBufferPointer(start: modules, count: size * size).map { $0 & 1 == 1 }
    }

    private var side: Int { size + 2 * QRCode.margin }

    /// The bounds of `paths`.
    package var viewBox: String { "0 0 \(side) \(side)" }

    /// The code as SVG paths, each module one unit wide.
    package var paths: [(fill: String, outline: String)] {
        var path = ""
        for row in 0..<size {
            for column in 0..<size where isDark[row * size + column] {
                path += "M\(column + QRCode.margin) \(row + QRCode.margin)h1v1h-1z"
            }
        }
        return [("#fff", "M0 0h\(side)v\(side)H0z"), ("#000", path)]
    }

    /// The code as an SVG document.
    package var svg: String {
        let elements = paths.map { #"<path fill="\#($0.fill)" d="\#($0.outline)"/>"# }
        return """
            <svg xmlns="http://www.w3.org/2000/svg" viewBox="\(viewBox)" \
            shape-rendering="crispEdges">\(elements.joined())</svg>
            """
    }
}
