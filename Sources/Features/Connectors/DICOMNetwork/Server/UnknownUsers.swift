import CairnKit

/// Reports `user` settings that name nobody. They do not stop the node: the person may have left,
/// or be enrolled in a block that it has yet to receive.
struct UnknownUsers: HealthSource {
    let settings: DICOMSettings
    let people: PeopleDirectory

    /// Their paths in the configuration file.
    var paths: [String] {
        let users =
            [("dicom.user", settings.guest)]
            + settings.peers.map { ("dicom.peers.\($0).user", $1.user) }
        return users.compactMap { path, user in
            guard let user else { return nil }
            let person = FailureLog.attempt("reading a DICOM user") { try people.person(user) }
            return person == nil ? path : nil
        }.sorted()
    }

    /// Without AE titles, by which callers are admitted.
    var healthWarnings: [String] {
        paths.isEmpty ? [] : ["dicom.user or a user in dicom.peers is not enrolled: see the log"]
    }
}
