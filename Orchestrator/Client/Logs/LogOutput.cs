namespace Orchestrator.Client.Logs;

/// <summary>Standard output and error for bytes that are written as they are, in their order.</summary>
internal sealed class LogOutput(CliContext context) : IAsyncDisposable
{
    private readonly BufferedStream _out = new(context.OpenOutput());
    private readonly BufferedStream _error = new(context.OpenErrorOutput());

    /// <param name="error">where it goes to; the other one is flushed first: both may be one file</param>
    public async Task<Stream> ToAsync(bool error, CancellationToken ct)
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
