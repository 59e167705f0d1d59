using System.Globalization;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>The helper's log file. The helper outlives any process that could read its output.</summary>
internal sealed class HelperLog(string path, TimeProvider time)
{
    /// <summary>The size at which the file is rotated. One old file is kept.</summary>
    private const int MaxBytes = 1 << 20;

    private readonly Lock _lock = new();

    /// <summary>Write errors, such as a full disk, only lose the message.</summary>
    internal void Write(string message)
    {
        var now = time.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
        lock (_lock)
            FileErrors.Try(() =>
            {
                if (new FileInfo(path) is { Exists: true, Length: > MaxBytes })
                    File.Move(path, path + ".1", overwrite: true);
                File.AppendAllText(path, $"{now} {Environment.ProcessId} {message.ReplaceLineEndings(" ")}\n");
            });
    }
}
