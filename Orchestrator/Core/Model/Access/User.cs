namespace Orchestrator.Core.Model;

/// <summary>A person or program that reaches the API with a client certificate or a bearer token.</summary>
[MessagePackObject]
public sealed record User : StoreObject, IRoleHolder
{
    [Key(0)] public required string Id { get; init; }

    [Key(2)] public required string Name { get; init; }

    /// <summary>The first binding's namespace is used for requests that select none.</summary>
    [Key(3)] public ImmutableArray<RoleBinding> Bindings { get; init; } = [];

    [Key(4)] public ImmutableArray<UserCredential> Credentials { get; init; } = [];

    public override string Key => Id;

    public override string? UniqueName => Name;

    public IEnumerable<RoleBinding> RoleBindings => Bindings;
}

public enum CredentialKind
{
    Certificate = 0,
    Token = 1,
}

[MessagePackObject]
public sealed record UserCredential
{
    [Key(0)] public required string Id { get; init; }

    [Key(1)] public CredentialKind Kind { get; init; }

    /// <summary>SHA-256 of the certificate or the token, in hexadecimal. Neither key nor token is stored.</summary>
    [Key(2)] public required string Digest { get; init; }

    [Key(3)] public DateTimeOffset CreatedAt { get; init; }

    [Key(4)] public DateTimeOffset ExpiresAt { get; init; }

    /// <summary>Used for requests that select no namespace; empty for the user's first one.</summary>
    [Key(5)] public string Namespace { get; init; } = "";
}

[MessagePackObject]
public sealed record RoleBinding
{
    [Key(0)] public required string Role { get; init; }

    /// <summary>A name, including <see cref="Namespaces.Default"/>, or <see cref="Namespaces.All"/>.</summary>
    [Key(1)] public required string Namespace { get; init; }

    public override string ToString() => $"{Role}:{Namespace}";
}

/// <summary>A stored object that grants roles. A role or namespace cannot be removed while one refers to it.</summary>
public interface IRoleHolder
{
    IEnumerable<RoleBinding> RoleBindings { get; }
}
