using System.Text.RegularExpressions;

namespace Orchestrator.Client.Commands.Stacks.Builds;

/// <summary>Holds a builder's output back until it is of interest. Thread-safe.</summary>
/// <param name="prefix">tells the lines of concurrent builds apart</param>
internal sealed partial class BuildLog(BuildConsole console, string prefix)
{
    private const int MaxHeldLines = 10_000;

    private readonly Lock _lock = new();
    private readonly Queue<string> _held = new();
    private bool _isShown;

    /// <summary>The digest of the image's configuration in hexadecimal; null if the builder has printed none. The
    /// containerd image store reveals it nowhere else, except in an export.</summary>
    public string? ConfigDigest { get; private set; }

    public void Add(string line)
    {
        lock (_lock)
        {
            if (ExportedConfig().Match(line) is { Success: true } match)
                ConfigDigest = match.Groups[1].Value;
            if (_isShown)
            {
                console.WriteLog(prefix + line);
                return;
            }
            if (line.Length > 0)
                console.ShowStatus(prefix + line);
            _held.Enqueue(line);
            if (_held.Count > MaxHeldLines)
                _held.Dequeue();
        }
    }

    /// <summary>Prints the lines so far, and each later one.</summary>
    public void Show()
    {
        lock (_lock)
        {
            _isShown = true;
            while (_held.TryDequeue(out var line))
                console.WriteLog(prefix + line);
        }
    }

    /// <summary>The output of a build's own commands never matches, because a timestamp precedes it.</summary>
    [GeneratedRegex(@"^#\d+ exporting config sha256:([0-9a-f]{64})\b")]
    private static partial Regex ExportedConfig();
}
