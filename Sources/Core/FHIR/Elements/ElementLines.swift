/// The elements of a resource as lines of text, `name[0].given[1]="Ann"`, which can be committed to
/// and shown one by one (docs/reference/proof-format.md, "Disclosures").
///
/// Every string, number, `true`, `false` and `null` has a line, and every empty object or array:
/// its path, `=`, and the value exactly as sent.
package enum ElementLines {
    /// Most lines per resource: more than real ones have, and a bound on the cost of hostile ones.
    package static let linesMax = 65_536

    /// Passes each line of a resource to `take`, in document order.
    ///
    /// - Returns: false for a Binary, a non-resource, element names that FHIR never uses, or more
    ///   than `linesMax` lines. The caller must then discard the lines already received.
    package static func visit(_ resource: JSONView, _ take: ([UInt8]) -> Void) -> Bool {
        guard let type = resource["resourceType"], type.kind == .string, !type.isString("Binary")
        else { return false }
        var walk = Walk(document: resource.document)
        return walk.visit(resource.index, take)
    }

    /// Parses `content` and visits its lines; false if it is not valid JSON.
    package static func visit(_ content: [UInt8], _ take: ([UInt8]) -> Void) -> Bool {
        guard let document = try? JSONDocument(parsing: content) else { return false }
        return visit(document.root, take)
    }

    /// One pass over the tape; recursion is bounded by the parser's depth.
    private struct Walk {
        let document: JSONDocument
        /// The path of the current node.
        private var line: [UInt8] = []
        private var count = 0

        init(document: JSONDocument) {
            self.document = document
            line.reserveCapacity(256)
        }

        mutating func visit(_ index: Int, _ take: ([UInt8]) -> Void) -> Bool {
            let node = document.nodes[index]
            guard index + 1 < Int(node.next) else { return visitLeaf(node, take) }
            let path = line.count
            var at = index + 1
            var position = 0
            while at < Int(node.next) {
                if node.kind == .object {
                    guard append(name: document.nodes[at]) else { return false }
                    at += 1
                } else {
                    line.append(UInt8(ascii: "["))
                    line += String(position).utf8
                    line.append(UInt8(ascii: "]"))
                    position += 1
                }
                guard line.count <= ElementPath.bytesMax, visit(at, take) else { return false }
                line.removeLast(line.count - path)
                at = Int(document.nodes[at].next)
            }
            return true
        }

        private mutating func visitLeaf(_ node: JSONNode, _ take: ([UInt8]) -> Void) -> Bool {
            guard count < linesMax else { return false }
            count += 1
            let path = line.count
            line.append(UInt8(ascii: "="))
            switch node.kind {
            // Normalised, since the source may have white space between the brackets.
            case .object: line += "{}".utf8
            case .array: line += "[]".utf8
            default: line += document.bytes[Int(node.start)..<Int(node.end)]
            }
            take(line)
            line.removeLast(line.count - path)
            return true
        }

        private mutating func append(name node: JSONNode) -> Bool {
            let name = document.bytes[Int(node.start) + 1..<Int(node.end) - 1]
            guard name.count <= ElementPath.bytesMax, ElementPath.isName(name) else { return false }
            if !line.isEmpty { line.append(UInt8(ascii: ".")) }
            line += name
            return true
        }
    }
}
