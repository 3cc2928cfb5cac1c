import AccessAudit
import Contracts
import FHIR
import FHIRSearch
import NodeSupport
import RecordStore
import SearchIndex
import Synchronization

/// The index has supporting resources whole, so a search could reveal what `redacted` leaves out.
struct RedactedSearch {
    let parameters: SearchParameters
    /// Whether a practitioner that the caller reads may have a former name or identifier.
    var hidesNames = true
    /// Whether the caller is a guardian who gets excerpts, without unknown text.
    var hidesText = false

    /// How the names of the index entries that hold redacted elements begin.
    func prefixes(of type: String) -> [String] {
        guard RecordReader.supportingTypes.contains(type) else { return [] }
        let personal =
            ["address", "email", "phone", "telecom"]
            + (hidesNames ? ["family", "given", "identifier", "name", "phonetic"] : [])
        return parameters.customParameters(of: type).flatMap(\.entryNames)
            + (type.hasPrefix("Practitioner") ? personal : [])
            + (type == "Device" ? ["din"] : []) + (type == "Location" ? ["operational"] : [])
    }

    /// Whether a clause tests such entries. With no type, only what its chains reach counts.
    func reveals(_ clause: IndexClause, of type: String = "") -> Bool {
        switch clause {
        case .token(let name, let matches, _) where isDropped(matches, name, of: type): true
        case .otherToken(let name, let matches) where isDropped(matches, name, of: type): true
        case .group(_, let inner) where hidesText && reveals(inner, of: type): true
        case .text where hidesText && !type.isEmpty: true
        case .string
        where hidesText && !type.isEmpty && type != "Patient"
            && !RecordReader.supportingTypes.contains(type):
            true
        case .token(let name, _, _), .otherToken(let name, _), .string(let name, _),
            .date(let name, _), .reference(let name, _), .missing(let name, _),
            .text(let name, _), .group(let name, _):
            isRedacted(name, of: type)
        case .chain(let link, let inner):
            isRedacted(link.parameter, of: type) || reveals(inner, of: link.type)
        case .reverseChain(let link, let inner):
            isRedacted(link.parameter, of: link.type) || reveals(inner, of: link.type)
        case .not(let inner): reveals(inner, of: type)
        case .any(let clauses), .all(let clauses): clauses.contains { reveals($0, of: type) }
        case .fhirId, .record, .subject, .lastUpdated: false
        }
    }

    /// Whether some of the tokens would be left out of an excerpt.
    private func isDropped(_ matches: [TokenMatch], _ name: String, of type: String) -> Bool {
        guard hidesText, !["", "Patient"].contains(type), !name.hasPrefix("cairn-"),
            !RecordReader.supportingTypes.contains(type),
            !["status", "intent", "priority"].contains(where: name.hasSuffix)
        else { return false }
        return !matches.allSatisfy { match in
            let (system, code): (String?, String) =
                switch match {
                case .exact(let system, let code): (system, code)
                case .system(let system): (system, "")
                case .anySystem(let code), .noSystem(let code), .prefix(let code): (nil, code)
                }
            return Unclassified.keeps(code, of: system, isIdentifier: name.contains("identifier"))
        }
    }

    private func isRedacted(_ name: String, of type: String) -> Bool {
        RecordReader.supportingTypes.contains(type)
            && (prefixes(of: type) + ["_content", "_text"]).contains(where: name.hasPrefix)
    }
}

extension RecordReader {
    /// Whether a search by redacted elements must keep to the caller's own records.
    ///
    /// - Parameter isAlone: `false` in a search across several types.
    /// - Throws: where that would answer "none" for "not allowed".
    func limitsToOwn(_ query: IndexQuery, isAlone: Bool) throws -> Bool {
        guard !caller.isStaff, !request.own.isEmpty else { return false }
        let search = RedactedSearch(
            parameters: records.index.parameters,
            hidesNames: linkCache.state.withLock { $0.hidesNames },
            hidesText: !request.unseen.isEmpty)
        var reveals = query.clauses.contains { search.reveals($0, of: query.type) }
        if case .keys = query.sort, !search.prefixes(of: query.type).isEmpty { reveals = true }
        guard reveals else { return false }
        guard !isAlone || query.type == "Device", !search.hidesText || query.type == "Device",
            !query.clauses.contains(where: { search.reveals($0) })
        else {
            throw NodeError(
                .forbidden, "only staff may search or sort by details that patients do not see",
                hint: "search without that parameter, or follow a reference from a record")
        }
        return true
    }
}
