import CairnKit

/// SDC's `entryMode`: whether a form asks one question at a time. Its last step saves.
enum EntryMode: String {
    /// All questions at once.
    case random
    /// Earlier answers stay on the page.
    case priorEdit = "prior-edit"
    /// Earlier answers come back only if they cannot be saved as they are.
    case sequential

    static let lastStep = Int.max

    init(of questionnaire: JSONView) throws {
        let code = questionnaire.setting(JSONView.sdc + "entryMode")?.string ?? "random"
        guard let mode = Self(rawValue: code) else {
            throw questionnaire.unsupported("its entryMode is not random, prior-edit or sequential")
        }
        self = mode
    }
}

extension Sheet {
    /// The next step that has an enabled question.
    func step(after step: Int) -> Int {
        parts.flatMap(\.flattened).first { $0.isEnabled && $0.item.isAsked && $0.item.step > step }?
            .item.step
            ?? EntryMode.lastStep
    }

    /// The steps that a page shows. Texts between two questions go with the second.
    func steps(at step: Int, _ mode: EntryMode) -> ClosedRange<Int> {
        let previous = parts.flatMap(\.flattened).last {
            $0.isEnabled && $0.item.isAsked && $0.item.step < step
        }
        return (mode == .sequential ? previous.map { $0.item.step + 1 } ?? 0 : 0)...step
    }

    /// The names of the fields in some steps.
    func fieldNames(in steps: ClosedRange<Int>) -> Set<String> {
        Set(
            parts.flatMap(\.flattened).filter { steps.contains($0.item.step) }.flatMap {
                [Self.counter($0.name)] + $0.instances.flatMap(\.fields).map(\.name)
            })
    }
}
