/// A refusal with a code of IHE ITI TF-3, table 4.2.4.1-2. MHD and XDS.b share these.
struct RegistryError: Error {
    enum Code: String {
        case missingDocument = "XDSMissingDocument"
        case missingMetadata = "XDSMissingDocumentMetadata"
        case registryMetadata = "XDSRegistryMetadataError"
        case repositoryMetadata = "XDSRepositoryMetadataError"
        case registry = "XDSRegistryError"
        case repository = "XDSRepositoryError"
        case busy = "XDSRegistryBusy"
        case unavailable = "XDSRegistryNotAvailable"
        case outOfResources = "XDSRepositoryOutOfResources"
        case duplicateInMessage = "XDSRegistryDuplicateUniqueIdInMessage"
        case duplicateInRegistry = "XDSDuplicateUniqueIdInRegistry"
        case nonIdenticalHash = "XDSNonIdenticalHash"
        case unknownPatient = "XDSUnknownPatientId"
        case patientMismatch = "XDSPatientIdDoesNotMatch"
        case deprecated = "XDSRegistryDeprecatedDocumentError"
        case unresolvedReference = "UnresolvedReferenceException"
        case unknownQuery = "XDSUnknownStoredQuery"
        case missingParameter = "XDSStoredQueryMissingParam"
        case parameterNumber = "XDSStoredQueryParamNumber"
        case tooManyResults = "XDSTooManyResults"
        case severalPatients = "XDSResultNotSinglePatient"
        case unknownRepository = "XDSUnknownRepositoryId"
        case unknownDocument = "XDSDocumentUniqueIdError"
        case folderIgnored = "PartialFolderContentNotProcessed"
    }

    let code: Code
    /// What is wrong, for people.
    let context: String
    /// The id of the object at fault.
    let location: String?
    var isWarning = false

    init(_ code: Code, _ context: String, at location: String? = nil, isWarning: Bool = false) {
        (self.code, self.context, self.location) = (code, context, location)
        self.isWarning = isWarning
    }
}
