import Contracts
import LedgerCore

/// A rule's encoding in the search index: integers are big-endian, and lists and texts are
/// length-prefixed. The source is stored separately.
extension AccessRule {
    var bytes: [UInt8] {
        var writer = RuleWriter()
        writer.text(kind.rawValue)
        writer.integer(fromMs)
        writer.integer(untilMs)
        writer.identifiers(records)
        writer.identifiers(contexts)
        writer.provision(provision)
        writer.list(exceptions) { $0.provision($1) }
        writer.list(untouched.codes) { $0.text($1) }
        return writer.bytes
    }

    /// Decodes a rule; `nil` if it is malformed.
    init?(source: Digest, bytes: [UInt8]) {
        var reader = RuleReader(rest: bytes[...])
        do {
            let kind = try reader.word(Kind.self)
            let fromMs = try reader.integer(UInt64.self)
            let untilMs = try reader.integer(UInt64.self)
            let records = try reader.identifiers()
            let contexts = try reader.identifiers()
            self.init(kind, source: source, try reader.provision())
            self.fromMs = fromMs
            self.untilMs = untilMs
            self.records = records
            self.contexts = contexts
            exceptions = try reader.list { try $0.provision() }
            let codes = try reader.list { try $0.text() }
            guard let untouched = Choice<Sensitivity>(codes: codes) else { return nil }
            self.untouched = untouched
        } catch { return nil }
        guard reader.rest.isEmpty else { return nil }
    }
}

/// The tag of an encoded `Whom`.
private enum WhomTag: UInt8 { case anyone, staff, people, role, attribute, team }

private struct RuleWriter {
    var bytes: [UInt8] = []

    mutating func integer(_ value: some FixedWidthInteger) {
        withUnsafeBytes(of: value.bigEndian) { bytes += $0 }
    }

    /// Codes and parts of attributes: at most 64 bytes.
    mutating func text(_ text: String) {
        integer(UInt8(text.utf8.count))
        bytes += Array(text.utf8)
    }

    mutating func list<Element>(
        _ elements: [Element], _ write: (inout RuleWriter, Element) -> Void
    ) {
        integer(UInt32(elements.count))
        for element in elements { write(&self, element) }
    }

    mutating func identifiers(_ identifiers: [Identifier]) {
        list(identifiers) { $0.bytes += $1.bytes }
    }

    mutating func provision(_ provision: AccessRule.Provision) {
        whom(provision.whom)
        integer(provision.purposes.bits)
        integer(provision.operations.bits)
        integer(provision.sensitivity.bits)
        integer(provision.dataFromMs)
        integer(provision.dataUntilMs)
        identifiers(provision.records)
        identifiers(provision.contexts)
    }

    private mutating func whom(_ whom: AccessRule.Whom) {
        func tag(_ tag: WhomTag) { bytes.append(tag.rawValue) }
        switch whom {
        case .anyone: tag(.anyone)
        case .staff(let member):
            tag(.staff)
            bytes += member.bytes
        case .people(let people):
            tag(.people)
            identifiers(people)
        case .role(let role, let member):
            tag(.role)
            text(role.rawValue)
            bytes += member.bytes
        case .attribute(let attribute, let member):
            tag(.attribute)
            text(attribute.name)
            text(attribute.value)
            bytes += member.bytes
        case .team(let team, let member):
            tag(.team)
            bytes += team.bytes + member.bytes
        }
    }
}

private struct RuleReader {
    struct Malformed: Error {}

    var rest: ArraySlice<UInt8>

    private mutating func take(_ count: Int) throws -> ArraySlice<UInt8> {
        guard count <= rest.count else { throw Malformed() }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    mutating func integer<Integer: FixedWidthInteger>(_: Integer.Type) throws -> Integer {
        try take(Integer.bitWidth / 8).reduce(0) { $0 << 8 | Integer(truncatingIfNeeded: $1) }
    }

    mutating func text() throws -> String {
        String(decoding: try take(Int(try integer(UInt8.self))), as: UTF8.self)
    }

    mutating func word<Word: RawRepresentable<String>>(_: Word.Type) throws -> Word {
        guard let word = Word(rawValue: try text()) else { throw Malformed() }
        return word
    }

    mutating func identifier() throws -> Identifier {
        guard let identifier = Identifier(try take(Identifier.size)) else { throw Malformed() }
        return identifier
    }

    /// Each element takes a byte at least, so that damaged counts end soon.
    mutating func list<Element>(
        _ read: (inout RuleReader) throws -> Element
    ) throws -> [Element] {
        var elements: [Element] = []
        let count = try integer(UInt32.self)
        for _ in 0..<count { elements.append(try read(&self)) }
        return elements
    }

    mutating func identifiers() throws -> [Identifier] { try list { try $0.identifier() } }

    mutating func provision() throws -> AccessRule.Provision {
        var provision = AccessRule.Provision(try whom())
        provision.purposes = Choice(bits: try integer(UInt32.self))
        provision.operations = Choice(bits: try integer(UInt32.self))
        provision.sensitivity = Choice(bits: try integer(UInt32.self))
        provision.dataFromMs = try integer(Int64.self)
        provision.dataUntilMs = try integer(Int64.self)
        provision.records = try identifiers()
        provision.contexts = try identifiers()
        return provision
    }

    private mutating func whom() throws -> AccessRule.Whom {
        switch WhomTag(rawValue: try integer(UInt8.self)) {
        case .anyone: return .anyone
        case .staff: return .staff(of: try identifier())
        case .people: return .people(try identifiers())
        case .role: return .role(try word(Role.self), at: try identifier())
        case .attribute:
            guard let attribute = Attribute(name: try text(), value: try text()) else {
                throw Malformed()
            }
            return .attribute(attribute, at: try identifier())
        case .team: return .team(try identifier(), at: try identifier())
        case nil: throw Malformed()
        }
    }
}
