using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>A domain whose certificates, and those of all names under it, are ordered by DNS-01 through lego.</summary>
[MessagePackObject]
public sealed record DnsDomain
{
    /// <summary>In lower case, without a wildcard.</summary>
    [Key(0)] public required string Name { get; init; }

    /// <summary>The code of one of lego's DNS providers.</summary>
    [Key(1)] public required string Provider { get; init; }

    /// <summary>The secret version with lego's environment. It controls a process on managers, so only an
    /// administrator's request changes this ID.</summary>
    [Key(2)] public required FileId Secret { get; init; }

    /// <summary>Stored names, or <see cref="Namespaces.All"/>. No other namespace gets an ACME certificate.</summary>
    [Key(3)] public ImmutableArray<string> AllowedNamespaces { get; init; } = [];

    /// <summary>IP:PORT; empty for the resolvers of the leader's host.</summary>
    [Key(4)] public ImmutableArray<string> Resolvers { get; init; } = [];
}
