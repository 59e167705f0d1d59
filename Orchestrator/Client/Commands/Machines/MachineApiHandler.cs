using System.Globalization;
using System.Net;
using System.Text;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Sends API requests to a host's daemon through its root shell. Bodies must be text.</summary>
internal sealed class MachineApiHandler(Func<MachineShell> shell) : HttpMessageHandler
{
    /// <exception cref="IOException">not an HTTP response; the text may hold a secret and is not shown</exception>
    public static HttpResponseMessage Parse(string text)
    {
        if (text.Split("\r\n\r\n", 2) is not [var head, var body]
            || StatusOf(head) is not (>= 100 and < 600 and var status))
            throw new IOException("the daemon closed the connection without a response");
        var response = new HttpResponseMessage((HttpStatusCode)status) { Content = new StringContent(body) };
        foreach (var line in head.Split("\r\n").Skip(1))
            if (line.Split(": ", 2) is [("Server" or DryRunDto.Header) and var name, var value])
                response.Headers.TryAddWithoutValidation(name, value);
        return response;
    }

    /// <returns>null unless the text starts with an HTTP/1.x status line</returns>
    private static int? StatusOf(string head) => head.Split([' ', '\r'], 3) is [var version, var code, ..]
        && version.StartsWith("HTTP/1.", StringComparison.Ordinal)
        && int.TryParse(code, NumberStyles.None, CultureInfo.InvariantCulture, out var status)
            ? status
            : null;

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
        // With HTTP/1.0, the response is not chunked, and the connection ends after it.
        var text = string.Create(CultureInfo.InvariantCulture,
            $"{request.Method} {request.RequestUri!.PathAndQuery} HTTP/1.0\r\nHost: {request.RequestUri.Host}\r\n"
            + $"Content-Type: application/json\r\nContent-Length: {Encoding.UTF8.GetByteCount(body)}\r\n\r\n{body}");
        return Parse(await shell().RunAsync("query the daemon", ["request", text], cancellationToken));
    }
}
