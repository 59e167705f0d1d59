using System.Globalization;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>The helper's own file of messages: it outlives whoever could read its output.</summary>
internal sealed class HelperLog(string path, TimeProvider time)
{
    /// <summary>Then it begins anew; the text before stays in a second file.</summary>
    private const int MostBytes = 1 << 20;

    private readonly Lock _lock = new();

    /// <summary>A full disk costs the message, nothing else.</summary>
    internal void Write(string message)
    {
        var now = time.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
        lock (_lock)
            try
            {
                if (new FileInfo(path) is { Exists: true, Length: > MostBytes })
                    File.Move(path, path + ".1", overwrite: true);
                File.AppendAllText(path, $"{now} {Environment.ProcessId} {message.ReplaceLineEndings(" ")}\n");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
            }
    }
}
