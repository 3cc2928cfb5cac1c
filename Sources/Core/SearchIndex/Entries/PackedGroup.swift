/// The packed form of `SearchValue.group`. It spells its names out, and so needs no table.
///
/// Each entry is three fields, a field being its length as varint and then its bytes: the
/// parameter; the kind byte of `PackedView`, followed by 1 and the system or type if there is one;
/// the value.
enum PackedGroup {
    static func encoded(_ entries: [SearchEntry]) -> [UInt8] {
        var bytes = [UInt8]()
        bytes.reserveCapacity(32 * entries.count)
        func field(_ content: some Collection<UInt8>) {
            bytes.append(varint: UInt64(content.count))
            bytes.append(contentsOf: content)
        }
        func head(_ kind: UInt8, _ name: String? = nil) {
            bytes.append(varint: UInt64(name.map { 2 + $0.utf8.count } ?? 1))
            bytes.append(kind)
            guard let name else { return }
            bytes.append(1)
            bytes.append(contentsOf: name.utf8)
        }
        for entry in entries {
            field(entry.parameter.utf8)
            switch entry.value {
            case .token(let system, let code):
                head(PackedView.tokenKind, system)
                field(code.utf8)
            case .reference(let type, let id):
                head(PackedView.referenceKind, type)
                field(id.utf8)
            case .string(let text):
                head(PackedView.stringKind)
                field(text.utf8)
            case .text(let text):
                head(PackedView.textKind)
                field(text.utf8)
            case .date(let low, let high, let offsets):
                var range = [UInt8]()
                range.append(low: low, high: high, offsets)
                head(PackedView.dateKind)
                field(range)
            case .group(let inner):
                head(PackedView.groupKind)
                field(encoded(inner))
            }
        }
        return bytes
    }

    static func entries(_ bytes: UnsafeRawBufferPointer) throws -> [SearchEntry] {
        let malformed = IndexError.malformed(table: "resources", row: 0)
        var rest = bytes
        func field() throws -> UnsafeRawBufferPointer {
            guard let count = rest.takeVarint(), count <= rest.count else { throw malformed }
            defer { rest = UnsafeRawBufferPointer(rebasing: rest[Int(count)...]) }
            return UnsafeRawBufferPointer(rebasing: rest[..<Int(count)])
        }
        func text(_ bytes: UnsafeRawBufferPointer) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        var entries = [SearchEntry]()
        while !rest.isEmpty {
            let parameter = text(try field())
            let head = try field()
            let content = try field()
            let name = head.count > 1 ? text(UnsafeRawBufferPointer(rebasing: head[2...])) : nil
            let value: SearchValue
            switch head.first {
            case PackedView.tokenKind: value = .token(system: name, code: text(content))
            case PackedView.referenceKind: value = .reference(type: name, id: text(content))
            case PackedView.stringKind: value = .string(text(content))
            case PackedView.textKind: value = .text(text(content))
            case PackedView.groupKind: value = .group(try Self.entries(content))
            case PackedView.dateKind:
                guard let (low, high, offsets) = content.range else { throw malformed }
                value = .date(lowMs: low, highMs: high, offsets: offsets)
            default: throw malformed
            }
            entries.append(SearchEntry(parameter, value))
        }
        return entries
    }
}
