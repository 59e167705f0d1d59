namespace Orchestrator.Core.Model;

/// <summary>The CA and join tokens that replace the cluster's when the rotation completes.</summary>
[MessagePackObject]
public sealed record CaRotation
{
    /// <summary>PEM.</summary>
    [Key(0)] public string CaCertificate { get; init; } = "";

    /// <summary>PEM (PKCS 8). A secret.</summary>
    [Key(1)] public string CaKey { get; init; } = "";

    [Key(2)] public string WorkerToken { get; init; } = "";

    [Key(3)] public string ManagerToken { get; init; } = "";

    /// <summary>False while nodes learn to trust the new CA; true once it issues the certificates.</summary>
    [Key(4)] public bool IsIssuing { get; init; }
}

/// <summary>Authenticates a new CA to a node that trusts only the previous one. Contains no secret.</summary>
[MessagePackObject]
public sealed record CaCrossSignature
{
    /// <summary>PEM of the new CA.</summary>
    [Key(0)] public string CaCertificate { get; init; } = "";

    /// <summary>The previous CA's signature of that certificate, in base64.</summary>
    [Key(1)] public string Signature { get; init; } = "";
}

/// <summary>The certificates that a node used for its latest session, as fingerprints.</summary>
[MessagePackObject]
public sealed record NodeTls
{
    /// <summary>The node's certificate. After a missed CA rotation, only this one is signed again.</summary>
    [Key(0)] public string Certificate { get; init; } = "";

    [Key(1)] public string Issuer { get; init; } = "";

    [Key(2)] public ImmutableArray<string> Roots { get; init; } = [];
}

/// <summary>The leader's instructions for a node's certificates.</summary>
[MessagePackObject]
public sealed record TrustSettings
{
    /// <summary>PEM of each CA to trust.</summary>
    [Key(0)] public ImmutableArray<string> Roots { get; init; } = [];

    /// <summary>Fingerprint of the CA that must issue the node's certificate; empty: any trusted CA.</summary>
    [Key(1)] public string Issuer { get; init; } = "";

    /// <summary>The maximum random delay before the node acts, so that nodes do not all reconnect at once.</summary>
    [Key(2)] public TimeSpan MaxJitter { get; init; }
}

/// <summary>Sent by a node that may have missed a CA rotation. Contains no secret.</summary>
[MessagePackObject]
public sealed record CatchUpRequest
{
    /// <summary>PEM of the node's certificate.</summary>
    [Key(0)] public string Certificate { get; init; } = "";
}

/// <summary>Contains no secret. The node verifies every part.</summary>
[MessagePackObject]
public sealed record CatchUpResponse
{
    [Key(0)] public ImmutableArray<CaCrossSignature> CrossSignatures { get; init; } = [];

    /// <summary>PEM of each CA that the cluster trusts.</summary>
    [Key(1)] public ImmutableArray<string> Roots { get; init; } = [];

    /// <summary>PEM of a certificate for the node's present key; empty if its certificate is still trusted.</summary>
    [Key(2)] public string Certificate { get; init; } = "";
}
