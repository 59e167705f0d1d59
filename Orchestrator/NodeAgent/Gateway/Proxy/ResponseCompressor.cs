using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>ASP.NET Core's response compression, with the exceptions that a proxy must make.</summary>
internal sealed class ResponseCompressor() : ResponseCompressionProvider(CreateServices(), CreateOptions())
{
    /// <summary>A smaller body fits in one packet anyway.</summary>
    private const int MinBytes = 1024;

    public Task RunAsync(Exchange exchange, Func<Exchange, Task> respond) => new ResponseCompressionMiddleware(
        http =>
        {
            // Flushes the compressor after each write, so that no part of a stream waits for the next one.
            http.Features.GetRequiredFeature<IHttpResponseBodyFeature>().DisableBuffering();
            return respond(exchange);
        },
        this).Invoke(exchange.Http);

    /// <summary>Called once, when the response begins.</summary>
    public override bool ShouldCompressResponse(HttpContext context)
    {
        var (response, headers) = (context.Response, context.Response.Headers);
        if (response is { StatusCode: < 200 or 204 or 205 or 304 } or { ContentLength: < MinBytes }
            || HttpMethods.IsConnect(context.Request.Method)
            || headers.CacheControl.ToString().Contains("no-transform", StringComparison.OrdinalIgnoreCase)
            || !base.ShouldCompressResponse(context) || GetCompressionProvider(context) is null)
            return false;

        // HTTP/1.0 has no chunks, so without the length, nginx mistakes a truncated response for a complete one.
        if (response.ContentLength is not null && HttpProtocol.IsHttp10(context.Request.Protocol))
            return false;

        // A strong validator and byte ranges refer to the task's bytes.
        if (headers.ETag is [['"', ..] tag])
            headers.ETag = $"W/{tag}";
        headers.AcceptRanges = default;
        return true;
    }

    private static ServiceProvider CreateServices() => new ServiceCollection()
        .AddSingleton<ILogger<ResponseCompressionProvider>>(NullLogger<ResponseCompressionProvider>.Instance)
        .BuildServiceProvider();

    private static OptionsWrapper<ResponseCompressionOptions> CreateOptions() => new(new ResponseCompressionOptions
    {
        EnableForHttps = true,
        Providers =
        {
            new BrotliCompressionProvider(new BrotliCompressionProviderOptions()),
            new GzipCompressionProvider(new GzipCompressionProviderOptions()),
        },
        MimeTypes =
        [
            .. ResponseCompressionDefaults.MimeTypes, "text/*", "image/svg+xml", "application/xhtml+xml",
            "application/rss+xml", "application/atom+xml", "application/ld+json", "application/manifest+json",
            "application/x-javascript", "application/problem+json", "application/vnd.api+json", "application/hal+json",
        ],
        ExcludedMimeTypes = ["text/event-stream"],
    });
}
