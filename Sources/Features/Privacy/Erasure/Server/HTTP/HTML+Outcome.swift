import ConsoleKit

extension HTML {
    /// Each member's receipts, and what remains.
    mutating func outcome(_ outcome: ErasureOutcome) {
        let receipts = outcome.receipts.map { one in
            WorkItem(
                one.memberName,
                path: one.erasure == outcome.erasure
                    ? nil : "/api/v1/erasures/\(one.erasure)/certificate",
                detail: "Destroyed \(one.what).",
                badge: one.erasure == outcome.erasure ? nil : "Separate certificate")
        }
        let remains = outcome.remains.map {
            WorkItem(
                "\($0.memberName): \($0.what)", path: nil, detail: ConsolePage.sentence($0.reason),
                badge: $0.pending ? "Being erased" : nil)
        }
        section("Receipts", id: "receipts") {
            $0.worklist(receipts, empty: "No member has signed yet.")
        }
        section("What remains", id: "remains") { html in
            html.worklist(remains, empty: "No member reports anything.")
            html.element("p", [("class", "quiet")], ErasureOutcome.caveat)
        }
    }
}
