import CairnKit
import HL7v2Parser

/// Handles messages whose timestamps do not show their order. The later arrival wins. A feed with
/// times to the minute causes this all day, so staff are told only of dangerous or probably wrong
/// cases.
extension MessageTransaction {
    /// The latest messages about a record whose control ids are compared.
    private static let tiedMax = 8
    /// Control ids that are further apart are not taken for a counter.
    private static let counterStepMax = 10_000

    func reviewTies() async throws {
        let source = message.source
        let zone = message.zone
        var doubtful: [String] = []
        for tie in step.ties(at: source.time) where !tie.isProgress {
            guard let row = tie.record.row else { continue }
            let steps = try await MessageArchive(step.reader).messages(
                stating: row, atMost: Self.tiedMax
            )
            .filter { Source($0, zone).time.ties(with: source.time) }.map(counterStep)
            if !steps.isEmpty, steps.allSatisfy({ $0 > 0 }) { continue }
            if steps.contains(where: { $0 < 0 }) || isDangerous(tie) {
                doubtful.append(tie.record.reference)
            } else {
                step.warn(
                    "This overwrote what a message with the same time stated: \(tie.record.type)")
            }
        }
        guard !doubtful.isEmpty else { return }
        let names = doubtful.sorted().joined(separator: ", ")
        step.followUp(
            "tie \(names) \(source.time)",
            "Messages with the same time disagree on \(names), and the last to arrive counts; "
                + "ask the sender which is right")
    }

    /// How far the sender's counter in MSH-10 has advanced since a message; 0 if it has none.
    private func counterStep(since other: HL7Message) -> Int {
        let ids = [other.header[10].text, message.controlID]
        let stems = ids.map {
            $0.dropLast($0.reversed().prefix(while: \.isNumber).prefix(18).count)
        }
        let numbers = zip(ids, stems).compactMap { Int($0.dropFirst($1.count)) }
        guard [nil, message.source.sender].contains(other.sender), stems[0] == stems[1],
            numbers.count == 2, abs(numbers[1] - numbers[0]) <= Self.counterStepMax
        else { return 0 }
        return numbers[1] - numbers[0]
    }

    private func isDangerous(_ tie: Tie) -> Bool {
        let old = tie.old
        let new = tie.record.resource
        switch tie.record.type {
        case "AllergyIntolerance": return !old.isOver && new.isOver
        case "Condition", "Coverage": return false
        case _ where old.isOver && !new.isOver: return true
        case "Observation": return tie.elements.contains("value") && ResultStage(old) > .open
        case "Patient": return tie.elements.contains("deceased")
        case "Encounter":
            return old.status == "finished" && new.status != old.status && message.event != "A13"
        case "MedicationRequest":
            // A pharmacy words the placer's dosage in its own way.
            return old.status == "on-hold" && new.status == "active"
                || tie.elements.contains("dosageInstruction")
                    && tie.record.sender == message.source.sender
        default: return false
        }
    }
}

extension Tie {
    /// Whether the change itself shows which came later: something was finalised, corrected or
    /// cancelled.
    fileprivate var isProgress: Bool {
        record.withdrawal != .unlisted
            && (ResultStage(old) < ResultStage(record.resource) || record.isEnded && !old.isOver)
    }
}
