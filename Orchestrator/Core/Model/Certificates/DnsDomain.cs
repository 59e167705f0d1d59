namespace Orchestrator.Core.Model;

/// <summary>A domain whose certificates, including its subdomains', are ordered with lego by ACME DNS-01.</summary>
[MessagePackObject]
public sealed record DnsDomain
{
    /// <summary>In lower case, without a wildcard.</summary>
    [Key(0)] public required string Name { get; init; }

    /// <summary>The code of one of lego's DNS providers.</summary>
    [Key(1)] public required string Provider { get; init; }

    /// <summary>The secret version that holds lego's environment variables. They control a process on the managers, so
    /// only an administrator can change this ID.</summary>
    [Key(2)] public required FileId Secret { get; init; }

    /// <summary>Namespaces allowed to get ACME certificates, in stored form, or <see cref="Namespaces.All"/>.</summary>
    [Key(3)] public ImmutableArray<string> AllowedNamespaces { get; init; } = [];

    /// <summary>IP:PORT; empty for the resolvers of the leader's host.</summary>
    [Key(4)] public ImmutableArray<string> Resolvers { get; init; } = [];
}
