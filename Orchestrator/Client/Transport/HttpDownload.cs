namespace Orchestrator.Client.Transport;

internal static class HttpDownload
{
    private const int MaxBytes = 512 << 20;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromMinutes(20);

    /// <summary>Downloads a file. Follows redirects, except from HTTPS to HTTP, and uses the proxy variables.</summary>
    /// <exception cref="IOException">the download failed</exception>
    public static async Task<byte[]> GetAsync(Uri url, CancellationToken ct)
    {
        using var client = new HttpClient { Timeout = ResponseTimeout };
        using var timeout = new Deadline(TransferTimeout, TimeProvider.System, ct);
        try
        {
            using var response = await client.GetAsync(url, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
            if (!response.IsSuccessStatusCode)
                throw new IOException($"the server responded with HTTP {(int)response.StatusCode}");
            await response.Content.LoadIntoBufferAsync(MaxBytes, timeout.Token);
            return await response.Content.ReadAsByteArrayAsync(timeout.Token);
        }
        catch (HttpRequestException e)
        {
            throw new IOException(e.GetBaseException().Message, e);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new IOException("the download timed out");
        }
    }
}
