namespace Orchestrator.Contracts;

/// <summary>In an update, absent fields keep their value, and a list replaces the stored list.</summary>
public sealed record IdentityProviderDto
{
    public string? Name { get; set; }

    /// <summary>An update fails with <c>version_conflict</c> if this is given and outdated.</summary>
    public ulong? Version { get; set; }

    public string? Issuer { get; set; }

    /// <summary>For logins through the CLI and the web UI. Excludes <see cref="Audience"/>.</summary>
    [JsonPropertyName("ClientID")] public string? ClientId { get; set; }

    /// <summary>For tokens that are obtained elsewhere, such as in CI.</summary>
    public string? Audience { get; set; }

    /// <summary>Never in a response.</summary>
    public string? ClientSecret { get; set; }

    /// <summary>Only in a response.</summary>
    public bool? HasClientSecret { get; set; }

    public string? CaCertificate { get; set; }

    public IReadOnlyList<string>? Scopes { get; set; }

    public string? UserClaim { get; set; }

    public string? GroupsClaim { get; set; }

    public IReadOnlyList<GroupMappingDto>? Groups { get; set; }

    public IReadOnlyList<ClaimRuleDto>? Rules { get; set; }
}

public sealed record GroupMappingDto
{
    public string Group { get; set; } = "";

    public IReadOnlyList<string> Roles { get; set; } = [];
}

public sealed record ClaimRuleDto
{
    public IReadOnlyDictionary<string, string> Claims { get; set; } = new Dictionary<string, string>();

    public IReadOnlyList<string> Roles { get; set; } = [];
}

public sealed record SignInProvidersDto
{
    public IReadOnlyList<string> Providers { get; set; } = [];
}

public sealed record SignInRequestDto
{
    /// <summary>Null selects the device flow.</summary>
    public string? RedirectUri { get; set; }

    /// <summary>Requests a refresh token.</summary>
    public bool Offline { get; set; }
}

/// <summary>The manager stores none of this. The verifier and the device code are secrets.</summary>
public sealed record SignInStartDto
{
    /// <summary>For the browser.</summary>
    public string Url { get; set; } = "";

    /// <summary>The client must check that the redirect has it.</summary>
    public string? State { get; set; }

    public string? Verifier { get; set; }

    public string? DeviceCode { get; set; }

    public string? UserCode { get; set; }

    public int IntervalSeconds { get; set; }
}

/// <summary>Exactly one of <see cref="Code"/>, <see cref="DeviceCode"/> and <see cref="RefreshToken"/>.</summary>
public sealed record SignInGrantDto
{
    public string? Code { get; set; }

    public string? Verifier { get; set; }

    public string? RedirectUri { get; set; }

    /// <summary>The redirect's parameter <c>iss</c>, if it has one.</summary>
    public string? Issuer { get; set; }

    public string? DeviceCode { get; set; }

    public string? RefreshToken { get; set; }
}

public sealed record SignInResultDto
{
    /// <summary>The user has not yet confirmed the device code.</summary>
    public bool Pending { get; set; }

    /// <summary>The ID token, which is the bearer token for the API.</summary>
    public string Token { get; set; } = "";

    public string? RefreshToken { get; set; }

    public string User { get; set; } = "";

    /// <summary>The token's remaining lifetime.</summary>
    public long Seconds { get; set; }
}

[JsonSerializable(typeof(IReadOnlyList<IdentityProviderDto>))]
[JsonSerializable(typeof(SignInProvidersDto))]
[JsonSerializable(typeof(SignInRequestDto))]
[JsonSerializable(typeof(SignInStartDto))]
[JsonSerializable(typeof(SignInGrantDto))]
[JsonSerializable(typeof(SignInResultDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class OidcJson : JsonSerializerContext
{
    public static OidcJson Wire { get; } = new(WireJson.CopyOptions());
}
