/// JSON Merge Patch (RFC 7396): members replace those of the same name, and `null` removes one.
package enum JSONMergePatch {
    /// The media type of a patch document.
    package static let mediaType = "application/merge-patch+json"

    /// The patched resource, without members that the patch emptied.
    package static func apply(_ patch: JSONView, to resource: JSONView) -> [UInt8] {
        let root = EditableJSON(resource)
        merge(patch, into: root)
        return root.bytes(dropsEmptied: true)
    }

    private static func merge(_ patch: JSONView, into node: EditableJSON) {
        guard patch.kind == .object else { return node.become(patch) }
        if node.kind != .object { node.becomeEmptyObject() }
        for (key, value) in patch.members {
            let name = Array(key.utf8)
            if value.kind == .null {
                _ = node.remove(name)
            } else if let child = node.child(name) {
                merge(value, into: child)
            } else {
                let child = EditableJSON(value)
                child.becomeEmptyObject()
                merge(value, into: child)
                _ = node.add(child, at: name)
            }
        }
    }
}
