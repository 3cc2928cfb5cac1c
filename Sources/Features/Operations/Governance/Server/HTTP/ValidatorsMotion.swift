import CairnKit

extension VoteHandler {
    /// The form that names the validators; `nil` while there is nobody to choose from.
    func validatorsMotion() throws -> Motion? {
        let members = try node.peers.members().filter { $0.until == nil }
        let seats = Validators.seats
        guard members.count > seats.lowerBound else { return nil }
        let seated = try node.finality.rule().validators
        let fields = members.map {
            Field(
                "member-\($0.id)", $0.name, .checkbox, initial: seated.contains($0.id) ? "on" : "")
        }
        return Motion(
            name: "validators", title: "Name the validators", version: Validators.membersVersion,
            fields: fields
        ) { values in
            let chosen = members.map(\.id).filter { values["member-\($0)"] != nil }.sorted()
            guard seats.contains(chosen.count) else {
                throw FormError(nil, "Choose \(seats.lowerBound) to \(seats.upperBound) members.")
            }
            guard chosen != seated else {
                throw FormError(nil, "These members are the validators already.")
            }
            return Act.nameValidators(chosen)
        }
    }
}
