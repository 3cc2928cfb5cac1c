import Localization

/// The named times of a `Timing.repeat`, for pages.
extension DosageText {
    /// A `dayOfWeek`, `when` or `timeOfDay` in words. An unknown code stays as it is.
    static func time(coded code: String) -> String {
        switch code {
        case "mon": localized("Monday")
        case "tue": localized("Tuesday")
        case "wed": localized("Wednesday")
        case "thu": localized("Thursday")
        case "fri": localized("Friday")
        case "sat": localized("Saturday")
        case "sun": localized("Sunday")
        case "MORN": localized("in the morning")
        case "MORN.early": localized("early in the morning")
        case "MORN.late": localized("late in the morning")
        case "NOON": localized("at noon")
        case "AFT": localized("in the afternoon")
        case "AFT.early": localized("early in the afternoon")
        case "AFT.late": localized("late in the afternoon")
        case "EVE": localized("in the evening")
        case "EVE.early": localized("early in the evening")
        case "EVE.late": localized("late in the evening")
        case "NIGHT": localized("at night")
        case "PHS": localized("after sleep")
        case "HS": localized("at bedtime")
        case "WAKE": localized("on waking")
        case "C": localized("with a meal")
        case "CM": localized("with breakfast")
        case "CD": localized("with lunch")
        case "CV": localized("with dinner")
        case "AC": localized("before a meal")
        case "ACM": localized("before breakfast")
        case "ACD": localized("before lunch")
        case "ACV": localized("before dinner")
        case "PC": localized("after a meal")
        case "PCM": localized("after breakfast")
        case "PCD": localized("after lunch")
        case "PCV": localized("after dinner")
        default: code.count == 8 && code.hasSuffix(":00") ? String(code.prefix(5)) : code
        }
    }
}
