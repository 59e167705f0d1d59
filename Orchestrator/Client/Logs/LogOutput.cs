namespace Orchestrator.Client.Logs;

/// <summary>Buffered binary stdout and stderr that preserve the order of writes.</summary>
internal sealed class LogOutput(CliContext context) : IAsyncDisposable
{
    private readonly BufferedStream _out = new(context.OpenOutput());
    private readonly BufferedStream _error = new(context.OpenErrorOutput());

    /// <param name="error">selects stderr. The other stream is flushed first, since both may be one file.</param>
    public async Task<Stream> SelectAsync(bool error, CancellationToken ct)
    {
        await (error ? _out : _error).FlushAsync(ct);
        return error ? _error : _out;
    }

    public async ValueTask DisposeAsync()
    {
        await _out.DisposeAsync();
        await _error.DisposeAsync();
    }
}
