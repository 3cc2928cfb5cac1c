import CairnKit
import ImagingParser

/// The parameters of a QIDO-RS request (PS3.18 section 8.3.4).
struct AttributeQuery {
    enum Level: Comparable {
        case study, series, instance

        /// The highest level that has an attribute.
        init(of tag: DICOMTag) {
            let isStudy =
                Attributes.ofStudy.contains(tag)
                || [
                    .modalitiesInStudy, .studySeries, .studyInstances, .availability,
                    .classesInStudy,
                ].contains(tag)
            let isSeries = Attributes.ofSeries.contains(tag) || tag == .seriesInstances
            self = isStudy ? .study : isSeries ? .series : .instance
        }
    }

    private(set) var matches: [AttributeMatch] = []
    /// Attributes to return beside the usual ones; `nil` for all.
    private(set) var included: Set<DICOMTag>? = []
    private(set) var limit: Int
    private(set) var offset = 0
    /// The names of parameters that are not supported.
    private(set) var ignored: [String] = []
    let isFuzzy: Bool
    /// Whether one matching instance stands for its series.
    var takesFirstInstance = false

    /// More than any viewer's search form has.
    private static let keysMax = 50

    /// - Parameter uids: of the study and the series in the path.
    init(_ parameters: [(name: String, value: String)], level: Level, within uids: [String]) throws
    {
        limit = level == .study ? 1_000 : 10_000
        isFuzzy = parameters.contains {
            $0 == ("fuzzymatching", "true") || $0 == ("fuzzymatching", "True")
        }
        for (tag, uid) in zip([DICOMTag.study, .series], uids) {
            matches.append(try AttributeMatch(tag, .ui, uid, isFuzzy: false))
        }
        for (name, value) in parameters {
            switch name {
            case "fuzzymatching", "accept", "charset": continue
            case "limit", "offset":
                guard let number = Int32(value).map(Int.init), number >= 0 else {
                    throw NodeError(.badRequest, "\(name) must be a whole number from 0")
                }
                if name == "offset" {
                    offset = number
                } else if number > 0 {
                    limit = min(limit, number)
                }
            case "includefield":
                for field in value.split(separator: ",") {
                    if field == "all" {
                        included = nil
                    } else {
                        let tag = try Self.tag(String(field.prefix { $0 != "." }))
                        included?.insert(tag)
                    }
                }
            case _ where try ignored.count < Self.keysMax && Self.isOption(name):
                ignored.append(name)
            default: try match(name, value, level)
            }
        }
        do { matches = try AttributeMatch.joining(matches, always: true) } catch let error
            as DICOMError
        {
            throw NodeError(.badRequest, error.description)
        }
    }

    /// The keys of a C-FIND request.
    init(_ keys: [AttributeMatch], including tags: Set<DICOMTag>, level: Level) throws {
        guard keys.count <= Self.keysMax else {
            throw DICOMError("a query may have at most \(Self.keysMax) keys")
        }
        try self.init([], level: level, within: [])
        matches = keys
        included = tags
    }

    /// Whether attributes match all keys of one level.
    func matches(_ attributes: Attributes, at level: Level) -> Bool {
        matches.allSatisfy { key in
            Level(of: key.tag) != level
                || key.matches(
                    in: TextDataSet(json: attributes.keeping([key.tag, key.date ?? key.tag]).byTag))
        }
    }

    private mutating func match(_ name: String, _ value: String, _ level: Level) throws {
        var tag = try Self.tag(name)
        if tag == .modality, level == .study { tag = .modalitiesInStudy }
        included?.insert(tag)
        let match: AttributeMatch
        do {
            let type = try SystemLibraries().dictionary.type(of: tag)
            match = try AttributeMatch(tag, type, value, isFuzzy: isFuzzy)
        } catch let error as DICOMError { throw NodeError(.badRequest, error.description) }
        guard !match.isUniversal else { return }
        guard Level(of: tag) <= level else {
            throw NodeError(
                .badRequest, "\(tag.text) is not a search key at the \(level) level",
                hint: "search \(Level(of: tag) == .series ? "series" : "instances") for it")
        }
        guard matches.count < Self.keysMax else {
            throw NodeError(.badRequest, "a search may have at most \(Self.keysMax) keys")
        }
        matches.append(match)
    }

    /// PS3.18 section 8.3 has unsupported parameters ignored. A misspelt attribute is none of
    /// those: ignoring it would return other patients' studies.
    private static func isOption(_ name: String) throws -> Bool {
        try name.wholeMatch(of: /[a-z_][A-Za-z0-9_-]{0,63}/) != nil && DICOMTag(hex: name) == nil
            && !name.hasPrefix("patient")
            && !SystemLibraries().dictionary.resemblesKeyword(name.filter { !"_-".contains($0) })
    }

    private static func tag(_ name: String) throws -> DICOMTag {
        if let tag = try DICOMTag(hex: name) ?? SystemLibraries().dictionary.tag(named: name) {
            return tag
        }
        throw NodeError(
            .badRequest, "unknown attribute \"\(name.prefix(64))\"",
            hint: "use the keyword or tag of a top-level attribute, such as PatientID or 00100020")
    }
}

extension DICOMTag {
    static let availability: Self = 0x0008_0056
    static let classesInStudy: Self = 0x0008_0062
    static let studySeries: Self = 0x0020_1206
    static let studyInstances: Self = 0x0020_1208
    static let seriesInstances: Self = 0x0020_1209
}
