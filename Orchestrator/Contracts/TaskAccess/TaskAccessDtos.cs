namespace Orchestrator.Contracts;

/// <summary>The task that a name selects for exec, copying or port forwarding.</summary>
public sealed record TaskTargetDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Name { get; set; } = "";
}

/// <summary>The first message on the WebSocket of an exec, or the request for a detached command.</summary>
public sealed record ExecRequestDto
{
    public IReadOnlyList<string> Cmd { get; set; } = [];

    /// <summary><c>NAME=value</c>, in addition to the task's variables.</summary>
    public IReadOnlyList<string> Env { get; set; } = [];

    /// <summary>Empty selects the task's working directory.</summary>
    public string WorkingDir { get; set; } = "";

    /// <summary>Empty selects the task's user.</summary>
    public string User { get; set; } = "";

    public bool Stdin { get; set; }

    public bool Tty { get; set; }

    public int Columns { get; set; } = 80;

    public int Rows { get; set; } = 24;

    /// <summary>Only in a new task: the entrypoint runs, with <see cref="Cmd"/> as its arguments. An empty one selects
    /// the service's command.</summary>
    public bool WithEntrypoint { get; set; }
}

/// <summary>The job that runs a detached command.</summary>
public sealed record DetachedCommandDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Name { get; set; } = "";

    /// <summary>About the data that the command shares with other services.</summary>
    public string? Warning { get; set; }
}

/// <summary>The first message on the WebSocket of a download.</summary>
public sealed record DownloadRequestDto
{
    public string Path { get; set; } = "";

    public bool FollowLink { get; set; }
}

/// <summary>The first message on the WebSocket of an upload.</summary>
public sealed record UploadRequestDto
{
    public string Path { get; set; } = "";

    /// <summary>The archive's only file or directory; if empty, any archive is extracted into the directory.</summary>
    public string SourceName { get; set; } = "";

    public bool SourceIsDirectory { get; set; }

    public bool KeepOwners { get; set; }
}

/// <summary>The first message on the WebSocket of a forwarded connection.</summary>
public sealed record PortForwardRequestDto
{
    public int Port { get; set; }
}

[JsonSerializable(typeof(TaskTargetDto))]
[JsonSerializable(typeof(ExecRequestDto))]
[JsonSerializable(typeof(DetachedCommandDto))]
[JsonSerializable(typeof(DownloadRequestDto))]
[JsonSerializable(typeof(UploadRequestDto))]
[JsonSerializable(typeof(PortForwardRequestDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class TaskAccessJson : JsonSerializerContext
{
    /// <summary>The WebSocket subprotocol.</summary>
    public const string Protocol = "swarmnet.task.v1";

    public static TaskAccessJson Wire { get; } = new(WireJson.CopyOptions());
}
