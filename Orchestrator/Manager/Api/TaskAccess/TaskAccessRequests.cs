using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Control.Jobs;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>Validates the first message of a WebSocket, and converts it to the request for the task's node.</summary>
internal static class TaskAccessRequests
{
    public static ExecStreamRequest Exec(TaskId task, ReadOnlyMemory<byte> json)
    {
        var dto = ReadExec(json);
        Require(!dto.WithEntrypoint, "WithEntrypoint: only a new task can run the entrypoint");
        return Exec(task, dto);
    }

    public static ExecRequestDto ReadExec(ReadOnlyMemory<byte> json) =>
        Validate(Read(json, TaskAccessJson.Wire.ExecRequestDto));

    public static ExecStreamRequest Exec(TaskId task, ExecRequestDto dto) => new()
    {
        TaskId = task, Command = [.. dto.Cmd], Env = [.. dto.Env], WorkingDir = dto.WorkingDir, User = dto.User,
        Stdin = dto.Stdin, Tty = dto.Tty, Columns = dto.Columns, Rows = dto.Rows,
    };

    public static OneOffCommand Detached(ExecRequestDto dto)
    {
        Require(Validate(dto) is { Stdin: false, Tty: false }, "Stdin and Tty: a detached command has no client");
        return new([.. dto.Cmd], dto.WithEntrypoint)
        {
            Env = [.. dto.Env], WorkingDir = dto.WorkingDir, User = dto.User,
        };
    }

    public static CopyStreamRequest Download(TaskId task, ReadOnlyMemory<byte> json)
    {
        var dto = Read(json, TaskAccessJson.Wire.DownloadRequestDto);
        return new() { TaskId = task, Path = Absolute(dto.Path), FollowsLink = dto.FollowLink };
    }

    public static CopyStreamRequest Upload(TaskId task, ReadOnlyMemory<byte> json)
    {
        var dto = Read(json, TaskAccessJson.Wire.UploadRequestDto);
        Require(
            IsText(dto.SourceName) && dto.SourceName is { Length: <= 255 } and not ".."
            && !dto.SourceName.Contains('/', StringComparison.Ordinal),
            "SourceName must be a file name without a directory");
        return new()
        {
            TaskId = task, Path = Absolute(dto.Path), IsUpload = true, SourceName = dto.SourceName,
            SourceIsDirectory = dto.SourceIsDirectory, KeepsOwners = dto.KeepOwners,
        };
    }

    public static PortStreamRequest Port(TaskId task, ReadOnlyMemory<byte> json)
    {
        var port = Read(json, TaskAccessJson.Wire.PortForwardRequestDto).Port;
        Require(IsShort(port), "Port must be between 1 and 65535");
        return new() { TaskId = task, Port = port };
    }

    private static ExecRequestDto Validate(ExecRequestDto dto)
    {
        Require(dto.WithEntrypoint || dto.Cmd is [{ Length: > 0 }, ..], "Cmd: a program is required");
        Require(
            dto.Cmd.Concat(dto.Env).Append(dto.WorkingDir).Append(dto.User).All(IsText),
            "Cmd, Env, WorkingDir and User must be strings without NUL bytes");
        Require(
            dto.Env.All(variable => variable.IndexOf('=', StringComparison.Ordinal) > 0),
            "Env: each variable must have the form NAME=value");
        Require(dto.WorkingDir is "" or ['/', ..], "WorkingDir: the path must be absolute");
        Require(IsShort(dto.Columns) && IsShort(dto.Rows), "Columns and Rows must be between 1 and 65535");
        return dto;
    }

    /// <summary>As for <c>docker cp</c>, a path starts at the root, not at the working directory.</summary>
    private static string Absolute(string path)
    {
        Require(IsText(path) && path.Length is > 0 and <= 4096, "Path must have 1 to 4096 characters and no NUL byte");
        return path[0] == '/' ? path : "/" + path;
    }

    private static bool IsText(string? text) => text?.Contains('\0', StringComparison.Ordinal) == false;

    private static bool IsShort(int number) => number is > 0 and <= ushort.MaxValue;

    private static void Require(bool condition, string message)
    {
        if (!condition)
            throw ApiException.Bad(message);
    }

    private static T Read<T>(ReadOnlyMemory<byte> json, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(json.Span, type) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw ApiException.Bad($"the first message is not a valid request: {e.Message}");
        }
    }
}
