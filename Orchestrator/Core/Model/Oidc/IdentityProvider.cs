namespace Orchestrator.Core.Model;

/// <summary>A trusted OpenID Connect issuer, and the roles that its tokens get.</summary>
[MessagePackObject]
public sealed record IdentityProvider : StoreObject, IRoleHolder
{
    [Key(0)] public required string Name { get; init; }

    /// <summary>Exactly as in the tokens. Never changes, so the client secret cannot be sent elsewhere.</summary>
    [Key(2)] public required string Issuer { get; init; }

    /// <summary>For a provider with <see cref="SignIn"/>, this is the client id. Never changes.</summary>
    [Key(3)] public required string Audience { get; init; }

    /// <summary>Whether users log in through the CLI and web UI; otherwise tokens are obtained elsewhere.</summary>
    [Key(4)] public bool SignIn { get; init; }

    /// <summary>A secret; empty for a public client.</summary>
    [Key(5)] public string ClientSecret { get; init; } = "";

    /// <summary>PEM; empty for the host's trusted CAs.</summary>
    [Key(6)] public string CaCertificate { get; init; } = "";

    /// <summary>Requested in addition to <c>openid</c>; empty for the usual ones.</summary>
    [Key(7)] public ImmutableArray<string> Scopes { get; init; } = [];

    [Key(8)] public required string UserClaim { get; init; }

    [Key(9)] public required string GroupsClaim { get; init; }

    [Key(10)] public ImmutableArray<GroupMapping> Groups { get; init; } = [];

    [Key(11)] public ImmutableArray<ClaimRule> Rules { get; init; } = [];

    /// <summary>Also requests <c>offline_access</c> if it is offered. Set only for migrated scopes.</summary>
    [Key(12)] public bool AddsOfflineScope { get; init; }

    public override string Key => Name;

    /// <summary>A token's issuer and audience select one provider.</summary>
    public override string? UniqueName => $"{Issuer} {Audience}";

    public IEnumerable<RoleBinding> RoleBindings =>
        Groups.SelectMany(group => group.Bindings).Concat(Rules.SelectMany(rule => rule.Bindings)).Distinct();
}

[MessagePackObject]
public sealed record GroupMapping
{
    [Key(0)] public required string Group { get; init; }

    [Key(1)] public ImmutableArray<RoleBinding> Bindings { get; init; } = [];
}

/// <summary>Grants roles to tokens that have all of these claims.</summary>
[MessagePackObject]
public sealed record ClaimRule
{
    /// <summary>A value that ends in <c>*</c> is a prefix.</summary>
    [Key(0)] public ImmutableSortedDictionary<string, string> Claims { get; init; } = StringMap.Empty;

    [Key(1)] public ImmutableArray<RoleBinding> Bindings { get; init; } = [];
}
