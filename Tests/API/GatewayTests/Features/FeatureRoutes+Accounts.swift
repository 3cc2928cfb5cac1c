extension FeatureRoutes {
    static let accounts = FeatureRoutes(
        permissions: ["GET", "POST"].flatMap { method in
            [
                ("\(method) /patients/{id}/accounts", "DNc"),
                ("\(method) /patients/{id}/accounts/patient", "DNc"),
                ("\(method) /patients/{id}/accounts/guardian", "DNc"),
                ("\(method) /accounts/{id}", "apcuoEI"),
                ("\(method) /accounts/{id}/invite", "aDNc"),
            ]
        } + [
            ("POST /accounts/{id}/finish", "apcuoEI"), ("POST /accounts/{id}/withdraw", "apcuoEI"),
        ],
        questions: ["", "/patient", "/guardian"].map {
            Question("GET", "/patients/parent/accounts\($0)")
        },
        // They write, or need an invitation. PromiseTests ask for one as every reader.
        apart: [
            "endOnlineAccess", "invitePatientAccountSubmit", "inviteGuardianSubmit", "accountPage",
            "accountPageSubmit", "inviteAccount", "inviteAccountSubmit", "finishActivation",
            "withdrawInvitation",
        ])
}
