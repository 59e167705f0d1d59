using System.Text;
using System.Text.Json;

namespace Orchestrator.Client.Contexts;

/// <summary>The user's contexts: one file each, and one with the name of the current context.</summary>
internal sealed class ContextStore(PrivateFolder folder, TimeProvider clock)
{
    /// <summary>The built-in context: the daemon on this host.</summary>
    public const string Default = "default";

    private const string CurrentFile = "current";
    private const string Extension = ".json";
    private const int MaxNameLength = 64;

    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan LockInterval = TimeSpan.FromMilliseconds(50);

    /// <returns>null for a user without a home directory, and in the web UI</returns>
    public static ContextStore? Find(CliContext context) =>
        ConfigPath(context, "contexts") is { } path ? new(context.OpenFolder(path), context.Clock) : null;

    /// <returns>null for a user without a home directory, and in the web UI</returns>
    public static string? ConfigPath(CliContext context, string name)
    {
        if (context.Variable("XDG_CONFIG_HOME") is ['/', ..] config)
            return Path.Combine(config, "swarmnet", name);
        return context.Variable("HOME") is ['/', ..] home ? Path.Combine(home, ".config", "swarmnet", name) : null;
    }

    public static ContextStore Of(CliContext context) => Find(context) ?? throw new CliException(
        ExitCode.Failed, "contexts are not available here: neither HOME nor XDG_CONFIG_HOME is set");

    public IReadOnlyList<string> Names() => Guard("", () => folder.List()
        .Where(file => file.EndsWith(Extension, StringComparison.Ordinal)).Select(file => file[..^Extension.Length])
        .Where(IsName).Order(StringComparer.Ordinal).ToList());

    public string Current() => Guard(CurrentFile, () =>
        folder.Read(CurrentFile) is { } bytes && TextFile.Decode(bytes).Trim() is { Length: > 0 } name
            ? name
            : Default);

    public bool Contains(string name) => Names().Contains(name, StringComparer.Ordinal);

    public ClusterContext Read(string name) => Guard(FileOf(name), () =>
        (JsonSerializer.Deserialize(
            TextFile.Decode(folder.Read(FileOf(name)) ?? throw Missing(name)), ContextJson.Default.ClusterContext)
            ?? new()).Validated());

    /// <summary>Every change needs the lock: a refresh token may be used only once.</summary>
    public async Task<IDisposable> LockAsync(CancellationToken ct)
    {
        var began = clock.GetTimestamp();
        while (true)
        {
            if (Guard("", folder.TryLock) is { } fileLock)
                return fileLock;
            if (clock.GetElapsedTime(began) > LockTimeout)
                throw new CliException(
                    ExitCode.Conflict, "another command is changing the contexts", $"in {folder.PathOf("")}");
            await Task.Delay(LockInterval, clock, ct);
        }
    }

    public void Write(string name, ClusterContext context) =>
        Replace(FileOf(name), JsonSerializer.SerializeToUtf8Bytes(context, ContextJson.Default.ClusterContext));

    public void Remove(string name) => Replace(FileOf(name), null);

    public void Use(string name) => Replace(CurrentFile, name == Default ? null : Encoding.UTF8.GetBytes($"{name}\n"));

    public CliException Missing(string name) => new(
        ExitCode.NotFound, $"context {name} not found", null,
        Suggestions.DidYouMean(name, Names()) ?? "List the contexts: swarmnet context ls");

    /// <exception cref="CliException">no context can have this name</exception>
    public static string CheckName(string name) => FileOf(name)[..^Extension.Length];

    private static bool IsName(string name) => name.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterOrDigit(name[0]) && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    private static string FileOf(string name) => name switch
    {
        Default => throw CliException.Usage($"the context {Default} is built in: it is this host's daemon"),
        _ when IsName(name) => name + Extension,
        _ => throw CliException.Usage($"\"{name}\" is not a valid context name: use up to {MaxNameLength} letters, "
            + "digits and . _ -, beginning with a letter or digit"),
    };

    private void Replace(string file, byte[]? content) => Guard(file, () =>
    {
        if (content is null)
            folder.Remove(file);
        else
            folder.Write(file, content);
        return file;
    });

    private T Guard<T>(string file, Func<T> access)
    {
        try
        {
            return access();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or FormatException)
        {
            throw new CliException(ExitCode.Failed, $"cannot use {folder.PathOf(file)}: {e.Message}");
        }
    }
}
