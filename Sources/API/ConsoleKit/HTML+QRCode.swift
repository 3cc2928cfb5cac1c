import QRCodes

extension HTML {
    /// A QR code as inline SVG; nothing if the text does not fit in one.
    package mutating func qrCode(_ text: String, label: String) {
        guard let code = QRCode(text) else { return }
        let attributes: [Attribute] = [
            ("viewBox", code.viewBox), ("shape-rendering", "crispEdges"), ("role", "img"),
            ("aria-label", label),
        ]
        element("svg", attributes) { html in
            for path in code.paths {
                html.element("path", [("fill", path.fill), ("d", path.outline)], "")
            }
        }
    }
}
