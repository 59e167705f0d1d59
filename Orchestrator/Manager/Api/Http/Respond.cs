using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DotNext.Buffers;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Writes buffered responses with a content length, sending headers and body together.</summary>
internal static class Respond
{
    /// <summary>Without a charset: the docker CLI requires this exact value to parse error messages.</summary>
    public const string JsonType = "application/json";

    /// <summary>Relaxed escaping is safe because these responses are never embedded in HTML.</summary>
    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    public static Task JsonAsync<T>(HttpContext http, T value, JsonTypeInfo<T> type) =>
        JsonAsync(http, StatusCodes.Status200OK, value, type);

    public static async Task JsonAsync<T>(HttpContext http, int status, T value, JsonTypeInfo<T> type)
    {
        using var buffer = new PoolingArrayBufferWriter<byte>();
        Write(buffer, value, type);
        await BytesAsync(http, status, ErrorOutputFilter.Apply(http, buffer.WrittenMemory));
    }

    /// <param name="body">may be reused once this completes</param>
    public static async Task BytesAsync(HttpContext http, int status, ReadOnlyMemory<byte> body, string type = JsonType)
    {
        http.Response.StatusCode = status;
        http.Response.ContentType = type;
        http.Response.ContentLength = body.Length;
        await http.Response.BodyWriter.WriteAsync(body, http.RequestAborted);
    }

    /// <summary>Starts a streaming response: flushes the headers and disables the minimum data rate.</summary>
    public static async Task BeginAsync(HttpContext http, string type)
    {
        http.Response.ContentType = type;
        http.Response.Headers["X-Accel-Buffering"] = "no"; // disables buffering in a reverse proxy
        http.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        if (http.Features.Get<IHttpMinResponseDataRateFeature>() is { } rate)
            rate.MinDataRate = null;
        await http.Response.StartAsync(http.RequestAborted);
        await http.Response.BodyWriter.FlushAsync(http.RequestAborted);
    }

    public static void Write<T>(IBufferWriter<byte> buffer, T value, JsonTypeInfo<T> type)
    {
        using (var json = new Utf8JsonWriter(buffer, WriterOptions))
            JsonSerializer.Serialize(json, value, type);
        buffer.GetSpan(1)[0] = (byte)'\n';
        buffer.Advance(1);
    }

    public static Task ErrorAsync(HttpContext http, int status, string message) =>
        ErrorAsync(http, new ApiException(status, message));

    public static Task ErrorAsync(HttpContext http, ApiException error) =>
        JsonAsync(http, error.Status, error.ToDto(), WireJson.Default.ErrorDto);

    /// <summary>Call it before the response starts.</summary>
    public static void Warn(HttpContext http, IEnumerable<string> warnings) =>
        http.Response.Headers[WarningHeader.Name] = WarningHeader.Encode(warnings);

    public static Task WarningsAsync(HttpContext http, IReadOnlyList<string> warnings) => warnings.Count == 0
        ? EmptyAsync(http)
        : JsonAsync(
            http, new ServiceUpdateResponseDto { Warnings = warnings }, WireJson.Default.ServiceUpdateResponseDto);

    public static Task EmptyAsync(HttpContext http, int status = StatusCodes.Status200OK)
    {
        http.Response.StatusCode = status;
        if (status != StatusCodes.Status204NoContent)
            http.Response.ContentLength = 0;
        return Task.CompletedTask;
    }

    public static async Task ThenEmptyAsync(this Task write, HttpContext http, int status = StatusCodes.Status200OK)
    {
        await write;
        await EmptyAsync(http, status);
    }
}
