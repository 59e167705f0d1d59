using System.Text.Json;
using System.Text.Json.Serialization;
using Orchestrator.Core.Security;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>How restic exited. Version 0.14 exits with 1 for every failure, so error texts are matched too.</summary>
/// <param name="Errors">the last lines of its standard error; <see cref="Redact"/> a line to quote it</param>
internal sealed record ResticExit(int Code, ImmutableArray<string> Errors)
{
    public const int Incomplete = 3;

    private const int NoRepositoryCode = 10;
    private const int LockedCode = 11;
    private const int WrongPasswordCode = 12;
    private const int MaxMessageLength = 600;

    /// <summary>There was an error other than a file being deleted during the backup.</summary>
    public bool HasReadErrors { get; init; }

    public ResticAccess Access { private get; init; } = new();

    /// <summary>The storage responded, and has no repository. An unreachable server does not count.</summary>
    public bool IsRepositoryMissing => Code == NoRepositoryCode || (Code != 0 && Errors.Any(line =>
        line.Contains(ResticOutput.NoConfig, StringComparison.Ordinal)
        && (line.EndsWith("config: no such file or directory", StringComparison.Ordinal)
            || line.Contains("specified key does not exist", StringComparison.Ordinal)
            || line.Contains("specified bucket does not exist", StringComparison.Ordinal))));

    public bool IsLocked => Code == LockedCode || (Code == 1 && Mentions("repository is already locked"));

    private bool IsWrongPassword => Code == WrongPasswordCode || Mentions("wrong password or no key found");

    public string Message
    {
        get
        {
            if (IsWrongPassword)
                return "the password does not open the repository: check the password secret";
            var lines = Errors.SkipWhile(line => Mentions("Fatal: ") && !IsFatal(line)) // from the fatal error, if any
                .TakeWhile(line => !line.StartsWith("Is there a repository", StringComparison.Ordinal))
                .Select(Redact).Distinct();
            var text = string.Join("; ", lines).Replace("Fatal: ", "", StringComparison.Ordinal);
            if (Mentions("no space left on device"))
                text = "a disk is full. The retention applies only after a successful backup, so enlarge the "
                    + $"repository, or delete snapshots with restic forget --prune: {text}";
            if (text.Length == 0)
                return $"restic exited with code {Code}";
            return "restic: " + (text.Length > MaxMessageLength ? text[..MaxMessageLength] + "…" : text);
        }
    }

    public void EnsureSuccess()
    {
        if (Code != 0)
            throw new ResticException(Message) { IsLocked = IsLocked, IsWrongPassword = IsWrongPassword };
    }

    /// <summary>A server may echo a key in its error. A short access key stays: it only names the account, is often
    /// also the name of the server or bucket, and a placeholder would not conceal it.</summary>
    public string Redact(string line)
    {
        if (ShortSecrets.IsShort(Access.SecretKey) && line.Contains(Access.SecretKey, StringComparison.Ordinal))
            return ShortSecrets.Withheld;
        foreach (var key in (ReadOnlySpan<string>)[Access.SecretKey, Access.AccessKey])
            if (key.Length >= ShortSecrets.SafeLength)
                line = line.Replace(key, "***", StringComparison.Ordinal);
        return line;
    }

    private static bool IsFatal(string line) => line.Contains("Fatal: ", StringComparison.Ordinal);

    private bool Mentions(string text) => Errors.Any(line => line.Contains(text, StringComparison.Ordinal));
}

/// <summary>Reads restic's <c>--json</c> output. Pure.</summary>
internal static class ResticOutput
{
    public const string NoConfig = "unable to open config file";
    public const string NoSuchFile = "no such file or directory";
    public const string NotDirectory = "not a directory";

    private const int MaxTagLength = 300;

    private static readonly string[] PermanentErrors =
        ["bucket does not exist", "Access Denied", "Access Key Id", "signature", "x509: ", NotDirectory];

    /// <summary>Detects a permanent failure to open a repository, which newer versions retry for 15 minutes.</summary>
    /// <returns>the error in the format of restic 0.14; null if the line is not about such a failure</returns>
    public static string? PermanentError(string line) =>
        line.StartsWith("Stat(<config/", StringComparison.Ordinal) && line.Split(": ", 2) is [_, var cause]
        && PermanentErrors.Any(error => cause.Contains(error, StringComparison.OrdinalIgnoreCase))
            ? $"Fatal: {NoConfig}: {cause}"
            : null;

    /// <returns>null for a line that is not a JSON message</returns>
    public static ResticLine? Parse(string line)
    {
        // Some versions clear the terminal's line first.
        var start = line.IndexOf('{', StringComparison.Ordinal);
        if (start < 0 || (start > 0 && line[0] != '\e'))
            return null;
        try
        {
            return JsonSerializer.Deserialize(line.AsSpan(start), ResticJson.Default.ResticLine);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The text of a line of standard error, which may be JSON.</summary>
    public static string ErrorText(string line)
    {
        if (Parse(line) is not { } message)
            return line.Trim();
        if (message.Error.ValueKind != JsonValueKind.Object)
            return message.Message ?? line;
        return CauseOf(message) ?? $"{message.Item}: cannot be read";
    }

    /// <returns>the text of an error about a file; null if restic gave none</returns>
    public static string? CauseOf(ResticLine line)
    {
        if (line.Error.ValueKind != JsonValueKind.Object)
            return null;
        if (line.Error.TryGetProperty("message", out var text))
            return text.ToString();
        // Version 0.14 writes Go's error value, in which "Err" is the errno.
        if (!line.Error.TryGetProperty("Err", out var errno) || errno.ValueKind != JsonValueKind.Number
            || !errno.TryGetInt32(out var number))
            return null;
        return $"{line.Item}: " + number switch { 2 => NoSuchFile, 20 => NotDirectory, _ => $"error number {number}" };
    }

    /// <param name="line">such as <c>restic 0.18.1-dev (compiled manually)</c></param>
    public static Version? VersionOf(string line) =>
        line.Split(' ', '-', '+') is ["restic", var number, ..] && Version.TryParse(number, out var version)
            ? version
            : null;

    public static bool IsSnapshotId(string? id) =>
        id is { Length: >= 8 and <= 64 } && id.All(char.IsAsciiHexDigitLower);

    public static ResticSnapshot ToSnapshot(ResticLine line) => new()
    {
        Id = line.Id!,
        Time = line.Time,
        Tags = [.. (line.Tags ?? []).Where(tag => tag is { Length: <= MaxTagLength }).Take(ResticSnapshot.MaxTags)],
        Bytes = line.Summary?.TotalBytesProcessed ?? 0,
    };
}

/// <summary>The fields that are used from restic's progress messages, errors, snapshots and listings.</summary>
internal sealed class ResticLine
{
    public string? MessageType { get; set; }

    public string? Message { get; set; }

    public JsonElement Error { get; set; }

    public string? Item { get; set; }

    public string? During { get; set; }

    public long FilesDone { get; set; }

    public long BytesDone { get; set; }

    public long TotalBytes { get; set; }

    public long TotalBytesProcessed { get; set; }

    public string? SnapshotId { get; set; }

    public string? Id { get; set; }

    public DateTimeOffset Time { get; set; }

    public string[]? Tags { get; set; }

    public ResticLine? Summary { get; set; }

    public string? Type { get; set; }

    public string? Path { get; set; }

    public long Size { get; set; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(ResticLine))]
internal sealed partial class ResticJson : JsonSerializerContext;
