using System.Text.Json;
using System.Text.Unicode;

namespace Orchestrator.Contracts;

public sealed record PrivilegesDto
{
    /// <summary>Only for Windows: rejected unless it is null or empty.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public JsonElement CredentialSpec { get; set; }

    [JsonPropertyName("SELinuxContext")]
    public SeLinuxContextDto? SeLinuxContext { get; set; }

    public SeccompDto? Seccomp { get; set; }

    public AppArmorDto? AppArmor { get; set; }

    public bool? NoNewPrivileges { get; set; }
}

public sealed record SeLinuxContextDto
{
    public bool Disable { get; set; }

    public string? User { get; set; }

    public string? Role { get; set; }

    public string? Type { get; set; }

    public string? Level { get; set; }
}

public sealed record SeccompDto
{
    public const string Default = "default";
    public const string Unconfined = "unconfined";
    public const string Custom = "custom";

    /// <summary>Docker's default profile has about 13 KB. Each revision and each assignment holds a copy.</summary>
    public const int MaxProfileBytes = 64 * 1024;

    public string? Mode { get; set; }

    /// <summary>JSON; only for the mode <c>custom</c>.</summary>
    public byte[]? Profile { get; set; }

    /// <returns>an error message, or null</returns>
    public static string? Validate(byte[] profile)
    {
        if (profile.Length > MaxProfileBytes)
            return $"the profile has {profile.Length} bytes, and the limit is {MaxProfileBytes}";
        if (!Utf8.IsValid(profile))
            return "the profile is not UTF-8";
        try
        {
            var reader = new Utf8JsonReader(profile);
            using var document = JsonDocument.ParseValue(ref reader);
            // An engine runs a container without seccomp if the profile has no action.
            return !reader.Read() && document.RootElement is { ValueKind: JsonValueKind.Object } root
                && root.TryGetProperty("defaultAction", out var action) && action.ValueKind == JsonValueKind.String
                && action.GetString()!.StartsWith("SCMP_ACT_", StringComparison.Ordinal)
                    ? null
                    : "the profile must be a JSON object with a defaultAction, such as SCMP_ACT_ERRNO";
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return $"the profile is not valid JSON: {e.Message}";
        }
    }
}

public sealed record AppArmorDto
{
    public const string Default = "default";
    public const string Disabled = "disabled";

    public string? Mode { get; set; }
}
