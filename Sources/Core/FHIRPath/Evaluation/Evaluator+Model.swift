import FHIR

/// Functions that know FHIR (http://hl7.org/fhir/R4/fhirpath.html), and the time.
extension Evaluator {
    static let profilePrefix = "http://hl7.org/fhir/StructureDefinition/"

    func apply(_ function: Function.Model, to input: Items, argument: Items) throws -> Items {
        let only = input.count == 1 ? input[0] : nil
        switch function {
        case .children: return try children(of: input)
        case .descendants:
            var result = Items()
            var level = input
            while !level.isEmpty {
                level = try children(of: level)
                result += level
            }
            return result
        case .extension:
            guard let url = try string(argument) else { return [] }
            let extensions = try member("extension", of: input)
            try charge(extensions.count)
            return extensions.filter { $0.node?.json?["url"]?.string == url }
        // Not in the specification, but a search parameter of R4 uses it.
        case .hasExtension:
            return [.boolean(try !apply(.extension, to: input, argument: argument).isEmpty)]
        case .hasValue: return [.boolean(only.map(hasValue) ?? false)]
        case .getValue: return only.flatMap { hasValue($0) ? $0.operand : nil }.collection
        case .resolve: return try input.compactMap(resolve).map { .node($0) }
        case .type: return input.map(typeInfo)
        case .conformsTo:
            guard let node = try single(input)?.node, let url = try string(argument) else {
                return []
            }
            return [.boolean(try checker?.conforms(node, to: url) ?? conforms(node, to: url))]
        case .memberOf:
            guard let checker else {
                throw FHIRPathError.evaluation("memberOf() is only available in profiles")
            }
            guard let item = try single(input), let url = try string(argument) else { return [] }
            return [.boolean(try checker.isMember(item, of: url))]
        case .htmlChecks:
            return try string(input).map { [.boolean(Self.narrativeProblem($0) == nil)] } ?? []
        case .now, .today, .timeOfDay:
            guard let now = options.nowMs.flatMap(FHIRPathTemporal.init(ms:)) else {
                throw FHIRPathError.evaluation("the current time is not available here")
            }
            let time = FHIRPathTemporal(
                type: .time, fields: [1970, 1, 1] + now.fields.dropFirst(3), fraction: now.fraction)
            return [.temporal(function == .now ? now : function == .today ? now.date : time)]
        }
    }

    private func children(of items: Items) throws -> Items {
        try items.flatMap { item -> Items in
            let children = item.node?.children ?? []
            try charge(children.count)
            return children.map { .node($0) }
        }
    }

    private func hasValue(_ item: FHIRPathValue) -> Bool {
        guard let node = item.node else { return item.systemType != nil }
        return node.type.kind == .primitive && node.json != nil
    }

    private func typeInfo(_ item: FHIRPathValue) -> FHIRPathValue {
        let base = item.node.flatMap { TypeModel.shared[$0.typeName]?.base }
        return .typeInfo(
            namespace: item.node == nil ? "System" : "FHIR", name: item.typeName,
            baseType: base.map { "FHIR." + $0.name } ?? "System.Any")
    }

    private func conforms(_ node: FHIRPathNode, to url: String) throws -> Bool {
        let name = String(url.dropFirst(Self.profilePrefix.count).prefix { $0 != "|" })
        guard url.hasPrefix(Self.profilePrefix), TypeModel.shared[name] != nil else {
            throw FHIRPathError.evaluation("unknown profile; expected a base definition of R4")
        }
        guard node.type.isSubtype(of: name) else { return false }
        try charge(node.json?.range.count ?? 0)
        if node.type.kind == .resource, let json = node.json,
            ResourceValidator().validate(json).contains(where: \.isError)
        {
            return false
        }
        return !Invariants.check(node, nowMs: options.nowMs).contains(where: \.isError)
    }

    /// What the validator finds wrong with this XHTML as a narrative.
    static func narrativeProblem(_ xhtml: String) -> String? {
        var writer = JSONWriter()
        writer.string(xhtml)
        let head = #"{"resourceType":"Patient","text":{"status":"generated","div":"#
        let resource = Array(head.utf8) + writer.bytes + Array("}}".utf8)
        return ResourceValidator().validate(bytes: resource).first(where: \.isError)?.diagnostics
    }

    // MARK: References

    /// The type that a reference points to. Its text usually says so, and then nothing is fetched.
    func targetType(of item: FHIRPathValue) throws -> FHIRType? {
        let named = try literal(of: item).flatMap { ReferenceTarget($0).typeName }
        if let named { return TypeModel.shared[named] }
        if let target = try resolve(item) { return target.type }
        guard let node = item.node, node.type.name == "Reference" else { return nil }
        return node.json?["type"]?.string.flatMap { TypeModel.shared[$0] }
    }

    private func literal(of item: FHIRPathValue) throws -> String? {
        let isReference = item.node?.type.name == "Reference"
        let text = isReference ? item.node?.json?["reference"]?.string : item.text
        try charge(bytes: text?.utf8.count ?? 0)
        return text
    }

    func resolve(_ item: FHIRPathValue) throws -> FHIRPathNode? {
        guard let text = try literal(of: item) else { return nil }
        if let root = item.node?.rootResource {
            if text == "#" { return root }
            if text.hasPrefix("#") {
                let contained = root.children("contained")
                try charge(contained.count)
                return contained.first { $0.json?["id"]?.string == String(text.dropFirst()) }
            }
            if let found = try bundled(text, from: root) { return found }
        }
        return try options.resolve?(text).flatMap { FHIRPathNode(resource: $0) }
    }

    /// The entry of the enclosing Bundle (http://hl7.org/fhir/R4/bundle.html#references).
    private func bundled(_ text: String, from source: FHIRPathNode) throws -> FHIRPathNode? {
        let bundle = source.parent?.resource ?? source
        guard bundle.type.name == "Bundle" else { return nil }
        var url = text
        var version: String?
        if case .relative(let type, let id, let named) = ReferenceTarget(text) {
            let base = source.parent?.json?["fullUrl"]?.string.flatMap { RESTfulURL($0) }
            url = base.map { $0.root + "/" + text } ?? "\(type)/\(id)"
            version = named
        }
        if let restful = RESTfulURL(url) {
            url = restful.unversioned
            version = restful.version
        }
        let candidates = try resources(in: bundle)[url] ?? []
        try charge(candidates.count)
        return candidates.first {
            version == nil || $0.json?["meta"]?["versionId"]?.string == version
        }
    }

    private func resources(in bundle: FHIRPathNode) throws -> [String: [FHIRPathNode]] {
        if let known = bundleIndex, known.bundle === bundle { return known.resources }
        var resources: [String: [FHIRPathNode]] = [:]
        for entry in bundle.children("entry") {
            try charge(1)
            guard let resource = entry.children("resource").first else { continue }
            let name = resource.json?["id"]?.string.map { "\(resource.typeName)/\($0)" }
            for case let key? in [entry.json?["fullUrl"]?.string, name] {
                resources[key, default: []].append(resource)
            }
        }
        bundleIndex = (bundle, resources)
        return resources
    }
}
