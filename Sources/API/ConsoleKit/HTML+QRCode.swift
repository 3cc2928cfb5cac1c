import CQREncode

extension HTML {
    /// Light modules around a QR code, without which readers do not find it (ISO/IEC 18004).
    private static let qrMargin = 4

    /// A QR code as inline SVG; nothing if the text does not fit in one.
    package mutating func qrCode(_ text: String, label: String) {
        guard let code = QRcode_encodeString(text, 0, QR_ECLEVEL_Q, QR_MODE_8, 1) else { return }
        defer { QRcode_free(code) }
        let (size, margin) = (Int(code.pointee.width), Self.qrMargin)
        // The lowest bit of each module is its colour.
        let dark = UnsafeBufferPointer(start: code.pointee.data, count: size * size).enumerated()
            .filter { $0.element & 1 == 1 }
            .map { "M\($0.offset % size + margin) \($0.offset / size + margin)h1v1h-1z" }
        let side = size + 2 * margin
        let attributes: [Attribute] = [
            ("viewBox", "0 0 \(side) \(side)"), ("shape-rendering", "crispEdges"), ("role", "img"),
            ("aria-label", label),
        ]
        element("svg", attributes) { html in
            html.element("path", [("fill", "#fff"), ("d", "M0 0h\(side)v\(side)H0z")], "")
            html.element("path", [("fill", "#000"), ("d", dark.joined())], "")
        }
    }
}
