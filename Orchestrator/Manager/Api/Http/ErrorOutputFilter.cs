using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Applies <see cref="ErrorOutput"/> to the responses for callers who may not read
/// <see cref="VariableValues"/>. It covers every string, because many texts include a task's error.</summary>
internal static class ErrorOutputFilter
{
    private static readonly object SpansNamespaces = new();

    /// <summary>Call it for a response that may describe services outside the request's namespace.</summary>
    public static void RequireAllNamespaces(HttpContext http) => http.Items[SpansNamespaces] = null;

    public static bool Applies(HttpContext http)
    {
        if (http.RequiredPermission()?.Kind is "engine" or "container")
            return VariableValues.AreHiddenInEngines(http);
        var caller = Caller.Of(http);
        var ns = http.Items.ContainsKey(SpansNamespaces) ? Namespaces.All : caller.Namespace;
        return !VariableValues.AreVisible(caller, Namespaces.ToStored(ns));
    }

    public static ReadOnlyMemory<byte> Apply(HttpContext http, ReadOnlyMemory<byte> json)
    {
        if (!Applies(http))
            return json;
        var (result, copied) = (new ArrayBufferWriter<byte>(), 0);
        var reader = new Utf8JsonReader(json.Span, new() { MaxDepth = int.MaxValue });
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.String || !reader.ValueSpan.Contains((byte)' '))
                continue;
            var text = reader.GetString()!;
            var shown = ErrorOutput.Hide(text);
            if (shown == text)
                continue;
            var start = (int)reader.TokenStartIndex + 1; // after the quotation mark
            result.Write(json.Span[copied..start]);
            result.Write(JsonEncodedText.Encode(shown, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes);
            copied = start + reader.ValueSpan.Length;
        }
        if (copied == 0)
            return json;
        result.Write(json.Span[copied..]);
        return result.WrittenMemory;
    }
}
