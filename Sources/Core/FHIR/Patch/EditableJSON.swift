/// A JSON value that a patch changes in place. A container is expanded only when the patch reaches
/// into it; everything else is written back byte for byte.
final class EditableJSON {
    private(set) var kind: JSONKind
    /// `nil` once a container is expanded.
    private var source: JSONView?
    private var elements: [EditableJSON] = []
    private var members: [[UInt8]: EditableJSON] = [:]
    /// Member names in the order of their arrival, including removed ones.
    private var names: [[UInt8]] = []

    init(_ view: JSONView) {
        kind = view.kind
        source = view
    }

    /// Replaces the value.
    func become(_ view: JSONView) {
        becomeEmptyObject()
        kind = view.kind
        source = view
    }

    func becomeEmptyObject() {
        kind = .object
        source = nil
        elements = []
        members = [:]
        names = []
    }

    /// The member or element that a reference token names.
    func child(_ token: [UInt8]) -> EditableJSON? {
        open()
        return members[token] ?? position(token, below: elements.count).map { elements[$0] }
    }

    /// Sets a member or inserts an element; `false` where the token names no such place.
    func add(_ value: EditableJSON, at token: [UInt8]) -> Bool {
        open()
        if kind == .object {
            if members.updateValue(value, forKey: token) == nil { names.append(token) }
            return true
        }
        let isEnd = token == [UInt8(ascii: "-")]
        guard kind == .array,
            let index = isEnd ? elements.count : position(token, below: elements.count + 1)
        else { return false }
        elements.insert(value, at: index)
        return true
    }

    /// `false` where there is no such member or element.
    func remove(_ token: [UInt8]) -> Bool {
        open()
        guard let index = position(token, below: elements.count) else {
            return members.removeValue(forKey: token) != nil
        }
        elements.remove(at: index)
        return true
    }

    func bytes(dropsEmptied: Bool) -> [UInt8] {
        var out: [UInt8] = []
        write(to: &out, dropsEmptied: dropsEmptied)
        return out
    }

    private var isEmptied: Bool {
        source == nil && elements.isEmpty && members.values.allSatisfy(\.isEmptied)
    }

    private func write(to out: inout [UInt8], dropsEmptied: Bool) {
        if let source { return out.append(contentsOf: source.rawBytes) }
        out.append(UInt8(ascii: kind == .object ? "{" : "["))
        let start = out.count
        for element in elements {
            if out.count > start { out.append(UInt8(ascii: ",")) }
            element.write(to: &out, dropsEmptied: dropsEmptied)
        }
        var unwritten = members
        for name in names {
            guard let value = unwritten.removeValue(forKey: name),
                !(dropsEmptied && value.isEmptied)
            else { continue }
            if out.count > start { out.append(UInt8(ascii: ",")) }
            JSONText.appendQuoted(String(decoding: name, as: UTF8.self), to: &out)
            out.append(UInt8(ascii: ":"))
            value.write(to: &out, dropsEmptied: dropsEmptied)
        }
        out.append(UInt8(ascii: kind == .object ? "}" : "]"))
    }

    private func open() {
        guard let view = source, kind == .object || kind == .array else { return }
        source = nil
        elements = view.elements.map(EditableJSON.init)
        for (key, value) in view.members { _ = add(EditableJSON(value), at: Array(key.utf8)) }
    }

    /// An array index: digits without a leading zero.
    private func position(_ token: [UInt8], below end: Int) -> Int? {
        let text = String(decoding: token, as: UTF8.self)
        guard let index = Int(text), (0..<end).contains(index), String(index) == text else {
            return nil
        }
        return index
    }
}
