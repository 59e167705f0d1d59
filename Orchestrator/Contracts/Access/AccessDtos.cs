namespace Orchestrator.Contracts;

public static class CredentialKinds
{
    public const string Certificate = "certificate";
    public const string Token = "token";
}

/// <summary>The caller of a request, or another user.</summary>
public sealed record IdentityDto
{
    public string Name { get; set; } = "";

    /// <summary>The namespace of the request.</summary>
    public string Namespace { get; set; } = "";

    /// <summary>As <c>ROLE:NAMESPACE</c>. Empty for the local administrator and web UI tokens.</summary>
    public IReadOnlyList<string> Roles { get; set; } = [];

    /// <summary>The permissions in the namespace, such as <c>update service</c>.</summary>
    public IReadOnlyList<string> Permissions { get; set; } = [];

    /// <summary>Whether the query's <c>verb</c> and <c>kind</c> are permitted; absent without them.</summary>
    public bool? Allowed { get; set; }

    public DateTimeOffset? ExpiresAt { get; set; }
}

public sealed record UserDto
{
    [JsonPropertyName("ID")] public string Id { get; set; } = "";

    public string Name { get; set; } = "";

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>As <c>ROLE:NAMESPACE</c>.</summary>
    public IReadOnlyList<string> Roles { get; set; } = [];

    public IReadOnlyList<UserCredentialDto> Credentials { get; set; } = [];
}

public sealed record UserCredentialDto
{
    [JsonPropertyName("ID")] public string Id { get; set; } = "";

    public string Kind { get; set; } = "";

    public string? Namespace { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset ExpiresAt { get; set; }
}

public sealed record UserRequestDto
{
    public string Name { get; set; } = "";

    /// <summary>As <c>ROLE</c>, <c>ROLE:NAMESPACE</c> or <c>ROLE:*</c>.</summary>
    public IReadOnlyList<string> Roles { get; set; } = [];

    public CredentialRequestDto Credential { get; set; } = new();
}

public sealed record UserUpdateDto
{
    public IReadOnlyList<string> AddRoles { get; set; } = [];

    public IReadOnlyList<string> RemoveRoles { get; set; } = [];
}

public sealed record CredentialRequestDto
{
    /// <summary><c>certificate</c>, the default, or <c>token</c>.</summary>
    public string Kind { get; set; } = "";

    /// <summary>The lifetime; 0 for the default.</summary>
    public long Seconds { get; set; }

    /// <summary>The default namespace of requests; empty for the namespace of the user's first role.</summary>
    public string Namespace { get; set; } = "";
}

/// <summary>Sent once: the cluster keeps neither the key nor the token.</summary>
public sealed record IssuedCredentialDto
{
    [JsonPropertyName("ID")] public string Id { get; set; } = "";

    public string User { get; set; } = "";

    public IReadOnlyList<string> Roles { get; set; } = [];

    public DateTimeOffset ExpiresAt { get; set; }

    public IReadOnlyList<string> Hosts { get; set; } = [];

    public string CaCertificate { get; set; } = "";

    public string? Certificate { get; set; }

    public string? Key { get; set; }

    public string? Token { get; set; }

    /// <summary>All of the above as a tar archive for <c>context import</c>.</summary>
    public ReadOnlyMemory<byte> Context { get; set; }

    public string? Warning { get; set; }
}

/// <summary>The file <c>meta.json</c> of a context archive, in Docker's format.</summary>
public sealed record ContextMetaDto
{
    public string Name { get; set; } = "";

    public ContextDetailsDto Metadata { get; set; } = new();

    public Dictionary<string, ContextEndpointDto> Endpoints { get; set; } = [];
}

/// <summary>Docker keeps the additional fields without reading them.</summary>
public sealed record ContextDetailsDto
{
    public string? Description { get; set; }

    [JsonPropertyName("swarmnet.hosts")] public IReadOnlyList<string>? Hosts { get; set; }

    [JsonPropertyName("swarmnet.token")] public string? Token { get; set; }
}

public sealed record ContextEndpointDto
{
    public string Host { get; set; } = "";

    [JsonPropertyName("SkipTLSVerify")] public bool SkipTlsVerify { get; set; }
}

public sealed record RoleDto
{
    public string Name { get; set; } = "";

    public bool BuiltIn { get; set; }

    /// <summary>Such as <c>update service</c>.</summary>
    public IReadOnlyList<string> Permissions { get; set; } = [];
}

/// <summary>A rule is <c>VERBS:KINDS</c>, such as <c>read,update:service,config</c> or <c>*:secret</c>.</summary>
public sealed record RoleRequestDto
{
    /// <summary>Only for a new role.</summary>
    public string Name { get; set; } = "";

    /// <summary>Roles whose present permissions are copied.</summary>
    public IReadOnlyList<string> From { get; set; } = [];

    public IReadOnlyList<string> Allow { get; set; } = [];

    /// <summary>Applied last.</summary>
    public IReadOnlyList<string> Remove { get; set; } = [];
}

public sealed record NamespaceDto
{
    public string Name { get; set; } = "";

    /// <summary>In a request, an absent field is unchanged and -1 removes the limit.</summary>
    public QuotaDto Quota { get; set; } = new();

    /// <summary>In a response, absent if the namespace has no queue settings.</summary>
    public QueueSettingsDto? Queue { get; set; }

    /// <summary>Only in responses.</summary>
    public QuotaDto? Used { get; set; }
}

public sealed record QuotaDto
{
    [JsonPropertyName("NanoCPUs")] public long? NanoCpus { get; set; }

    public long? MemoryBytes { get; set; }

    public long? Tasks { get; set; }

    public long? Ports { get; set; }
}

/// <summary>In a request, an absent field is unchanged.</summary>
public sealed record AccessSettingsDto
{
    /// <summary><c>host:port</c> for clients; empty for the managers' own addresses.</summary>
    public IReadOnlyList<string>? Addresses { get; set; }

    public IReadOnlyList<string>? AllowedRegistries { get; set; }

    /// <summary>The port on which the managers serve the API over TLS; 0 for none.</summary>
    public int? TlsPort { get; set; }

    /// <summary>Only in responses: the addresses that new contexts get.</summary>
    public IReadOnlyList<string>? Hosts { get; set; }

    /// <summary>Only in responses.</summary>
    public string? CaCertificate { get; set; }
}

public sealed record AuditEntryDto
{
    public DateTimeOffset Time { get; set; }

    /// <summary>The host name of the node that received the request.</summary>
    public string Node { get; set; } = "";

    public string User { get; set; } = "";

    public string From { get; set; } = "";

    public string Namespace { get; set; } = "";

    /// <summary>The route's permission, such as <c>update service</c>.</summary>
    public string Action { get; set; } = "";

    public string Target { get; set; } = "";

    /// <summary>Method and path, without the query.</summary>
    public string Request { get; set; } = "";

    /// <summary><c>ok</c>, <c>failed</c>, <c>denied</c>, or <c>started</c> for a session.</summary>
    public string Result { get; set; } = "";

    public int Status { get; set; }
}

public sealed record AuditResultDto
{
    /// <summary>The newest matches, oldest first.</summary>
    public IReadOnlyList<AuditEntryDto> Entries { get; set; } = [];

    /// <summary>One message for each node that could not be searched.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

[JsonSerializable(typeof(IdentityDto))]
[JsonSerializable(typeof(IReadOnlyList<UserDto>))]
[JsonSerializable(typeof(UserRequestDto))]
[JsonSerializable(typeof(UserUpdateDto))]
[JsonSerializable(typeof(IssuedCredentialDto))]
[JsonSerializable(typeof(ContextMetaDto))]
[JsonSerializable(typeof(IReadOnlyList<RoleDto>))]
[JsonSerializable(typeof(RoleRequestDto))]
[JsonSerializable(typeof(IReadOnlyList<NamespaceDto>))]
[JsonSerializable(typeof(AccessSettingsDto))]
[JsonSerializable(typeof(AuditResultDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class AccessJson : JsonSerializerContext
{
    public static AccessJson Wire { get; } = new(WireJson.CopyOptions());
}
