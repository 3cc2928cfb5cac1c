import CairnKit

/// A current medicine that bears on the round without a dose being due: it is on hold, or it is not
/// prescribed here.
struct OtherMedicine: Sendable {
    let entry: MedicationEntry
    /// With the labels of its Medication.
    let found: FoundRecord
    let ingredients: Set<String>

    static func all(in list: MedicationList, _ access: AccessControl) async throws
        -> [OtherMedicine]
    {
        let records = access.records
        var names = IngredientNames(access)
        var all = [OtherMedicine]()
        for entry in list.current where entry.reportedStop == nil {
            let row = entry.stored.row
            let isOwnOrder = row.type == "MedicationRequest" && entry.stored.sidecar.origin == nil
            guard entry.isOnHold || !isOwnOrder,
                var data = try records.index.found(record: row.record)?.data
            else { continue }
            data.sensitivity.bits |= try await records.medicine(of: entry.stored)?.classes.bits ?? 0
            let ingredients = try await names.ingredients(of: entry.stored, entry.json)
            all.append(
                OtherMedicine(
                    entry: entry, found: FoundRecord(row: row, data: data), ingredients: ingredients
                ))
        }
        return all
    }

    /// Those that an inpatient's review has left running, with an ingredient that no current
    /// prescription of this member has.
    static func unprescribed(
        among others: [OtherMedicine], _ orders: [RoundOrder], during stay: WardStay,
        _ access: AccessControl
    ) throws -> [MedicationEntry] {
        guard !others.isEmpty, stay.isInpatient,
            try !stay.awaitsReconciliation(access.records.index)
        else { return [] }
        let prescribed = Set(orders.filter(\.entry.state.isCurrent).flatMap(\.ingredients))
        let missing = others.filter { other in
            let isCovered = !other.ingredients.isEmpty && other.ingredients.isSubset(of: prescribed)
            return !other.entry.isOnHold && !isCovered
        }
        return missing.map(\.entry)
    }
}
