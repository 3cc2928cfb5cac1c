import FHIR

/// The pages of searches and histories among a load's files.
struct ResultPages {
    private var hasNextLink = false
    private var hasLastPage = false
    private var entries = 0
    private var total = 0

    mutating func add(_ bundle: JSONView) {
        guard ["history", "searchset"].contains(bundle["type"]?.string) else { return }
        let hasNext = bundle.items("link").contains { $0["relation"]?.isString("next") == true }
        hasNextLink = hasNextLink || hasNext
        hasLastPage = hasLastPage || !hasNext
        entries += bundle.items("entry").count {
            $0["search"]?["mode"]?.isString("outcome") != true
        }
        total = max(total, bundle["total"]?.integer ?? 0)
    }

    /// Whether a page is known to be missing.
    var areIncomplete: Bool { hasNextLink && (!hasLastPage || entries < total) }
}
