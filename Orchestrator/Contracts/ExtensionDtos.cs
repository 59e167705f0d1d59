namespace Orchestrator.Contracts;

/// <summary>The admission plugins have accepted the spec.</summary>
public sealed record AdmissionReviewDto
{
    /// <summary>False if no admission plugin is enabled, so that every spec would be accepted.</summary>
    public bool Enabled { get; set; }

    public IReadOnlyList<string> Warnings { get; set; } = [];
}

public sealed record SecretDriversDto
{
    /// <summary>The names of the enabled secret provider plugins.</summary>
    public IReadOnlyList<string> Drivers { get; set; } = [];
}

[JsonSerializable(typeof(AdmissionReviewDto))]
[JsonSerializable(typeof(SecretDriversDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class ExtensionJson : JsonSerializerContext
{
    public static ExtensionJson Wire { get; } = new(WireJson.CopyOptions());
}
