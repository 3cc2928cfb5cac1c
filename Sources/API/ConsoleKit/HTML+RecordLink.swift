package import ClinicalModel

extension HTML {
    /// A link that opens a record's panel.
    package mutating func recordLink(
        _ reference: String, level: Interpretation.Level, _ content: (inout HTML) -> Void
    ) {
        let target: [Attribute] = [("href", "#\(reference)"), ("data-record", reference)]
        element("a", target + [("data-level", "\(level)")], content)
    }
}
