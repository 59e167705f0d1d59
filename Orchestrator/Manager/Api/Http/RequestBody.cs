using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Audit;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Reads a JSON body of limited size, whatever content type it claims to have.</summary>
internal static class RequestBody
{
    /// <summary>Bytes; the largest config of 1 MB is 1.4 MB as base64.</summary>
    public const int Limit = 4 * 1024 * 1024;

    /// <summary>Bytes; a longer body needs a permit from <see cref="RequestBodyLimiter"/>.</summary>
    public const int SmallLimit = 64 * 1024;

    public static async Task<T> ReadAsync<T>(HttpContext http, JsonTypeInfo<T> type, int limit = Limit) where T : class
    {
        if (http.Request.ContentLength > limit)
            throw TooLarge(limit);
        // The server's own limit is 30 MB.
        if (limit > Limit && http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            size.MaxRequestBodySize = null;
        using var lease = http.Features.GetRequiredFeature<RequestBodyLimiter>()
            .CreateLease(http.Features.Get<UserSession>()?.Principal.Name);
        var reader = http.Request.BodyReader;
        while (true)
        {
            var read = await reader.ReadAsync(http.RequestAborted);
            // Always advance the reader, even on an exception. Otherwise the connection fails, not just the request.
            var consumed = read.Buffer.End;
            try
            {
                if (read.Buffer.Length > limit)
                    throw TooLarge(limit);
                if (read.IsCompleted)
                {
                    var body = Parse(read.Buffer, type);
                    http.Features.Get<AuditTarget>()?.Requested = RequestedNames.OfBody(body);
                    return body;
                }
                if (read.Buffer.Length > SmallLimit)
                    await lease.AcquireAsync(http.RequestAborted);
                consumed = read.Buffer.Start;
            }
            finally
            {
                reader.AdvanceTo(consumed, read.Buffer.End);
            }
        }
    }

    public static T Parse<T>(ReadOnlySequence<byte> body, JsonTypeInfo<T> type) where T : class
    {
        if (body.IsEmpty)
            throw ApiException.Bad("invalid JSON: the request has no body");
        try
        {
            // The overload for streams accepts a byte order mark, and rejects anything after the value.
            return JsonSerializer.Deserialize(PipeReader.Create(body).AsStream(), type)
                ?? throw ApiException.Bad("invalid JSON: the body must be an object, not null");
        }
        catch (JsonException e)
        {
            throw ApiException.Bad(Utf8.IsValid(body.ToArray()) ? Describe(e) : "invalid JSON: send the body as UTF-8");
        }
    }

    /// <summary>Reports the field and position. The parser's own message names internal types.</summary>
    private static string Describe(JsonException e)
    {
        var location = e.Path is { Length: > 2 } path && path.StartsWith("$.", StringComparison.Ordinal)
            ? path[2..]
            : "";
        var position = $"line {(e.LineNumber ?? 0) + 1}, byte {e.BytePositionInLine ?? 0}";
        var malformed = e.GetType() != typeof(JsonException) || e.InnerException is JsonException;
        if (malformed)
            return location.Length > 0 ? $"invalid JSON in {location} ({position})" : $"invalid JSON ({position})";
        return location.Length > 0
            ? $"invalid JSON: {location} has a value of the wrong type or out of range, or is given twice ({position})"
            : $"invalid JSON: expected an object ({position})";
    }

    public static ApiException TooLarge(int limit) => new(
        StatusCodes.Status413PayloadTooLarge, $"the request body is larger than the limit of {limit} bytes");
}
