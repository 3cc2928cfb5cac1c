/// A few member names. Most other keys are ruled out by their length, without making a String.
package struct KeySet: Sendable, ExpressibleByArrayLiteral {
    private let names: [StaticString]
    /// One bit for each name's length, modulo 64.
    private let lengths: UInt64

    package init(arrayLiteral names: StaticString...) {
        self.names = names
        lengths = names.reduce(0) { $0 | 1 &<< $1.utf8CodeUnitCount }
    }

    /// Whether a member's key is one of the names.
    package func contains(_ key: JSONView) -> Bool {
        mayContain(key.node) && names.contains { key.isString($0) }
    }

    private func mayContain(_ key: JSONNode) -> Bool {
        lengths &>> (key.end &- key.start &- 2) & 1 != 0 || key.escaped
    }

    /// Visits the members with these names at any depth of a value, object by object.
    package func forEachMember(
        below view: JSONView, _ body: (_ key: JSONView, _ value: JSONView) -> Void
    ) {
        let document = view.document
        let nodes = document.nodes
        for object in view.index..<Int(view.node.next) where nodes[object].kind == .object {
            var at = object + 1
            while at < Int(nodes[object].next) {
                if mayContain(nodes[at]) {
                    let key = JSONView(document: document, index: at)
                    if contains(key) { body(key, JSONView(document: document, index: at + 1)) }
                }
                at = Int(nodes[at + 1].next)
            }
        }
    }
}
