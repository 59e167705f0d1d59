namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>Caches a parsed file that other processes replace while the helper runs.</summary>
/// <param name="read">throws FormatException if the content is invalid</param>
internal sealed class HelperFile<T>(string path, T empty, Func<Stream, T> read, HelperLog log)
{
    private readonly Lock _lock = new();
    private FileStamp? _stamp;
    private T _content = empty;

    /// <summary>The current content. If the file is missing or corrupt, the previous content is kept.</summary>
    internal T Current
    {
        get
        {
            var stamp = FileStamp.Of(path);
            lock (_lock)
            {
                if (stamp is null || stamp == _stamp)
                    return _content;
                _stamp = stamp;
                try
                {
                    using var file = File.OpenRead(path);
                    _content = read(file);
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
                {
                    log.Write($"cannot read {path}: {e.Message}");
                }
                return _content;
            }
        }
    }
}
