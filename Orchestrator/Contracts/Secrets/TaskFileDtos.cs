using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>A secret or a config.</summary>
public sealed record TaskFileDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public DateTimeOffset UpdatedAt { get; set; }

    public TaskFileSpecDto Spec { get; set; } = new();
}

public sealed record TaskFileSpecDto
{
    /// <summary>The exclusive upper limit of the data's size in bytes. The minimum is one byte.</summary>
    public const int SecretBytes = 512_000;

    /// <inheritdoc cref="SecretBytes"/>
    public const int ConfigBytes = 1_024_000;

    public string? Name { get; set; }

    [JsonIgnore(Condition = Never)]
    public IReadOnlyDictionary<string, string>? Labels { get; set; }

    /// <summary>Base64-encoded. A secret's data is write-only.</summary>
    public ReadOnlyMemory<byte>? Data { get; set; }

    /// <summary>For a secret without data: the plugin that provides its value to each task.</summary>
    public DriverDto? Driver { get; set; }

    /// <summary>The template driver for the data: <c>golang</c>, or absent for none.</summary>
    public DriverDto? Templating { get; set; }
}

public sealed record TaskFileCreateResponseDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";
}

/// <summary>A reference to a secret or config.</summary>
public interface INamedFile
{
    string? Id { get; set; }

    string? Name { get; set; }

    FileTargetDto? File { get; set; }

    /// <summary>False pins the service to this version. Null in responses if it is not pinned, and in requests from
    /// clients that do not know the field.</summary>
    bool? Follow { get; set; }
}

public sealed record SecretReferenceDto : INamedFile
{
    public FileTargetDto? File { get; set; }

    [JsonPropertyName("SecretID")]
    public string? SecretId { get; set; }

    public string? SecretName { get; set; }

    public bool? Follow { get; set; }

    string? INamedFile.Id
    {
        get => SecretId;
        set => SecretId = value;
    }

    string? INamedFile.Name
    {
        get => SecretName;
        set => SecretName = value;
    }
}

public sealed record ConfigReferenceDto : INamedFile
{
    public FileTargetDto? File { get; set; }

    [JsonPropertyName("ConfigID")]
    public string? ConfigId { get; set; }

    public string? ConfigName { get; set; }

    public bool? Follow { get; set; }

    string? INamedFile.Id
    {
        get => ConfigId;
        set => ConfigId = value;
    }

    string? INamedFile.Name
    {
        get => ConfigName;
        set => ConfigName = value;
    }
}

/// <summary>The path, owner and mode of the file in a task.</summary>
public sealed record FileTargetDto
{
    public string? Name { get; set; }

    /// <summary>The owner's numeric user ID.</summary>
    [JsonPropertyName("UID")]
    public string? Uid { get; set; }

    [JsonPropertyName("GID")]
    public string? Gid { get; set; }

    /// <summary>File mode bits: 292 = 0444.</summary>
    public uint Mode { get; set; }
}

/// <summary>One of the versions that a secret or config has had, without its data.</summary>
public sealed record FileVersionDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ulong Number { get; set; }

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>The name currently refers to this version.</summary>
    public bool Current { get; set; }

    /// <summary>The number of tasks that run with this version, including starting and stopping ones.</summary>
    public int Running { get; set; }

    /// <summary>The stack that deploys it; absent if there is none.</summary>
    public string? Stack { get; set; }

    public IReadOnlyList<FileUserDto> Services { get; set; } = [];

    /// <summary>The services that no longer refer to it, but still have tasks that use it; absent if none.</summary>
    public IReadOnlyList<string>? OutdatedServices { get; set; }
}

/// <summary>A service that refers to a version of a secret or config.</summary>
public sealed record FileUserDto
{
    public string Name { get; set; } = "";

    /// <inheritdoc cref="INamedFile.Follow"/>
    public bool? Follow { get; set; }

    /// <summary>The <see cref="OneShotDto.State"/>; absent unless the service is a one-shot.</summary>
    public string? OneShot { get; set; }
}
