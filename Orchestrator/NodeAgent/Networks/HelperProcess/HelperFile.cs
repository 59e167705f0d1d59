namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>What a file says that others replace while the helper runs.</summary>
/// <param name="read">throws FormatException when it holds something else</param>
internal sealed class HelperFile<T>(string path, T empty, Func<Stream, T> read, HelperLog log)
{
    private readonly Lock _lock = new();
    private FileStamp? _mark;
    private T _content = empty;

    /// <summary>What is in it at this moment; one that is gone or damaged leaves what was there before.</summary>
    internal T Current
    {
        get
        {
            var mark = FileStamp.Of(path);
            lock (_lock)
            {
                if (mark is null || mark == _mark)
                    return _content;
                _mark = mark;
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
