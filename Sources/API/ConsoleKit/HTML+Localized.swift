package import Localization

extension HTML {
    /// A translated sentence. Its words between `<a>` and `</a>` lead to `links`, in order.
    package mutating func localizedText(_ message: LocalizedMessage, links: String...) {
        for (index, run) in message.runs().enumerated() {
            if index % 2 == 1, index / 2 < links.count {
                link(run, links[index / 2])
            } else {
                text(run)
            }
        }
    }
}
