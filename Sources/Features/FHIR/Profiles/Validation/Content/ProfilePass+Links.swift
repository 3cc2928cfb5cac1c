import CairnKit

/// URIs, references, and how they connect the entries of a Bundle.
extension ProfilePass {
    func check(uri node: FHIRPathNode) {
        guard let text = node.json?.string else { return }
        if text.hasPrefix("#") {
            // A contentReference may name an element of the base, and servers put the id of a
            // request in meta.source.
            guard text != "#", node.name != "contentReference",
                node.name != "source" || node.parent?.typeName != "Meta"
            else { return }
            if node.typeName != "canonical" {
                fragmentLinks.append((node, String(text.dropFirst())))
            } else if evaluator.target(of: node) == nil {
                fail(node, "The canonical names no contained resource", .notFound)
            }
        } else if node.typeName == "canonical", !text.contains(":") {
            // A stored definition without a url can only be named by its id.
            fail(
                node, "A canonical must be an absolute URI or #id", .value,
                isError: settings.definitions[text] == nil)
        } else if text.hasPrefix("urn:uuid:"),
            text.prefix(while: { !"|#".contains($0) }).contains(where: \.isUppercase)
        {
            fail(node, "A UUID must be in lower case", .value)
        }
    }

    func checkStatedType(of node: FHIRPathNode) {
        // An absolute URL names a logical model.
        guard let type = node["type"], !type.contains(":") else { return }
        let allowed = BaseElement(node)?.rules?.targets?.sorted() ?? ["Resource"]
        if !allowed.contains(where: { BaseElement.isType(type, kindOf: $0) }) {
            fail(node, "The type must name a kind of " + allowed.joined(separator: " or "), .value)
        }
    }

    /// The structural pass knows a target's type only from the text of the reference.
    func checkTarget(of node: FHIRPathNode) {
        let isInComposition =
            node.resource.typeName == "Composition"
            && node.resource.parent?.parent?["type"] == "document"
        let entryTypes = entryTypes[node.rootResource.parent?.parent?.offset] ?? [:]
        guard let target = evaluator.target(of: node) else {
            if !entryTypes.isEmpty,
                case .relative(let type, let id, _) = ReferenceTarget(node["reference"] ?? ""),
                let found = entryTypes["urn:uuid:" + id]?.first, found != type
            {
                fail(node, "The entry with this UUID is of the type \(found), not \(type)")
            }
            if isInComposition, node["reference"]?.contains("/_history/") == true {
                fail(node, "The document lacks this version of the target", .notFound)
            }
            return
        }
        if isInComposition, node["reference"]?.contains("/_history/") == false,
            entryTypes[target.parent?["fullUrl"] ?? ""]?.count ?? 0 > 1
        {
            fail(node, "The document has several versions of the target; name one")
        }
        let ends = (node.rootResource.offset, target.rootResource.offset)
        neighbours[ends.0, default: []].append(ends.1)
        neighbours[ends.1, default: []].append(ends.0)
        if case .relative(target.typeName, _, _) = ReferenceTarget(node["reference"] ?? "") {
            return
        }
        guard
            let allowed = Self.typeName(ofReference: node).flatMap({
                $0 == target.typeName ? nil : [$0]
            })
                ?? BaseElement(node)?.rules?.targets?.sorted(),
            !allowed.contains(where: target.hasType)
        else { return }
        fail(
            node, "The target must be \(allowed.joined(separator: " or ")), not \(target.typeName)")
    }

    func check(bundle: FHIRPathNode) {
        let paging = ["self", "first", "previous", "next", "last"]
        requireDistinct(
            "relation", in: bundle.children("link").filter { paging.contains($0["relation"] ?? "") }
        )
        let resources = bundle.all("entry", "resource")
        for resource in resources
        where resource.parent?.json?["search"]?["mode"]?.string == "outcome"
            && resource.typeName != "OperationOutcome"
        {
            fail(resource, "An entry with the search mode outcome must be an OperationOutcome")
        }
        guard let type = bundle["type"], type == "document" || type == "message" else { return }
        for focus in resources.first?.children("focus") ?? []
        where focus["reference"] != nil && evaluator.target(of: focus) == nil {
            fail(focus, "The focus of a message must be one of its entries", .notFound)
        }
        var pending = resources.prefix(1).map(\.offset)
        var reached = Set<Int?>()
        while let next = pending.popLast() {
            if reached.insert(next).inserted { pending += neighbours[next] ?? [] }
        }
        for resource in resources {
            if resource.parent?["fullUrl"] == nil {
                fail(resource, "An entry of a \(type) needs a fullUrl", .required)
            }
            // Style sheets, attachments and definitions are named by URLs.
            guard !reached.contains(resource.offset), resource.typeName != "Binary",
                resource["url"] == nil
            else { continue }
            fail(
                resource, "No references connect this entry with the first",
                isError: type == "document")
        }
    }

}
