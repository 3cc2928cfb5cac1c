import CairnKit

/// The elements of a MedicationRequest that a pharmacy may see, with the hashes that tie them to
/// the prescriber's signature (docs/reference/proof-format.md, "Disclosures").
///
/// It carries no proof of the transaction: the pharmacy's node has executed that itself.
enum OrderDisclosure {
    /// A list of what is shown, so that reasons, notes, narrative and extensions stay hidden.
    private static let shown = [
        "resourceType", "status", "intent", "priority", "authoredOn", "medicationCodeableConcept",
        "medicationReference.display", "substitution.allowedBoolean",
        "dispenseRequest.quantity", "dispenseRequest.initialFill", "dispenseRequest.validityPeriod",
        "dispenseRequest.numberOfRepeatsAllowed", "dispenseRequest.dispenseInterval",
        "dispenseRequest.expectedSupplyDuration", "dosageInstruction.text",
        "dosageInstruction.patientInstruction", "dosageInstruction.timing",
        "dosageInstruction.asNeededBoolean", "dosageInstruction.route",
        "dosageInstruction.doseAndRate", "dosageInstruction.maxDosePerPeriod",
    ].map { $0.split(separator: ".").map(String.init) }

    private static func isShown(_ element: ResourceElement) -> Bool {
        let names = element.path.steps.compactMap { step -> String? in
            if case .name(let name) = step { name } else { nil }
        }
        return !names.contains("extension") && shown.contains { names.starts(with: $0) }
    }

    static func make(_ content: [UInt8], secret: Digest) -> WireDisclosure {
        var tree = ElementTree(secret: secret)
        var lines = [[UInt8]]()
        _ = ElementLines.visit(content) { line in
            tree.add(line)
            lines.append(line)
        }
        let chosen = lines.indices.filter { ResourceElement(line: lines[$0]).map(isShown) ?? false }
        var disclosure = WireDisclosure()
        disclosure.whole = Commitment(content: content, secret: secret).value.bytes.field
        disclosure.size = UInt32(tree.size)
        disclosure.pieces = tree.pieces(showing: Set(chosen)).map { piece in
            var wire = WireDisclosedPiece()
            wire.place = UInt32(piece.place)
            if let element = piece.element {
                wire.salt = tree.salt(element).bytes.field
                wire.element = String(decoding: lines[element], as: UTF8.self)
            } else {
                wire.leaves = UInt32(piece.leaves)
                wire.hash = piece.hash.bytes.field
            }
            return wire
        }
        return disclosure
    }

    /// The disclosed elements as a resource.
    ///
    /// - Parameter commitment: what the prescriber signed; `nil` checks nothing.
    static func open(_ disclosure: WireDisclosure, signed commitment: Commitment?) throws
        -> MedicationOrder
    {
        let lines = disclosure.pieces.filter { !$0.element.isEmpty }
        let elements = lines.compactMap { ResourceElement(line: Array($0.element.utf8)) }
        guard elements.count == lines.count, let resource = PartialResource(elements) else {
            throw altered
        }
        if let commitment {
            let pieces = try? disclosure.pieces.enumerated().map {
                try ElementTree.Piece($1, element: $0)
            }
            guard let pieces, let whole = Digest(disclosure.whole),
                let root = try? ElementTree.root(of: pieces, size: Int(disclosure.size)),
                Commitment(whole: whole, root: root) == commitment
            else { throw altered }
        }
        let order = try MedicationOrder(resource.json)
        guard order.json["resourceType"]?.string == "MedicationRequest" else { throw altered }
        return order
    }

    static let altered = NodeError(
        .unprocessable, "the prescription does not match the prescriber's signature",
        hint: "do not dispense it; contact the prescriber")
}
