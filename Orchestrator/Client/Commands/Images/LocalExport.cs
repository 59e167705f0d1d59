using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Images;

/// <summary>Exports an image from the local engine at most once, when its data is first needed. Thread-safe.</summary>
internal sealed class LocalExport(Invocation cli, string localTag) : IDisposable
{
    private readonly Lock _lock = new();
    private Task<ImageSource>? _source;

    public bool IsStarted => _source is not null;

    public async Task<ImageData> ReadAsync(CancellationToken ct)
    {
        lock (_lock)
            _source ??= ImageSource.FromEngineAsync(cli, localTag, ct);
        var source = await _source;
        return new(source.Archive, source.Images[0].Value);
    }

    public void Dispose()
    {
        if (_source is { IsCompletedSuccessfully: true })
            _source.Result.Dispose();
    }
}

/// <summary>An image within an open archive.</summary>
internal sealed record ImageData(Stream Archive, ArchivedImage Image);
