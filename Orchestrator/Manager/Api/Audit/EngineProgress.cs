using System.Text;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Finds the outcome of a build, pull, push or load in the JSON lines that follow its status 200.</summary>
internal sealed class EngineProgress(HttpContext http)
{
    private const int MaxLoadedImages = 20;

    /// <summary>The start of the current line, which is long enough to contain an error's field names.</summary>
    private readonly byte[] _line = new byte[512];
    private int _length;

    /// <summary>The tags of the loaded images. The first tag adds this object to the HTTP features.</summary>
    public List<string> Loaded { get; } = [];

    public void Observe(ReadOnlySpan<byte> data)
    {
        foreach (var next in data)
            if (next == '\n')
            {
                ParseLine(_line.AsSpan(0, _length));
                _length = 0;
            }
            else if (_length < _line.Length)
                _line[_length++] = next;
    }

    private void ParseLine(ReadOnlySpan<byte> line)
    {
        // Quotes within strings are escaped, so a build's own output cannot match.
        if (line.IndexOf("\"errorDetail\":"u8) >= 0)
            AuditTarget.Fail(http);
        var prefix = "{\"stream\":\"Loaded image: "u8;
        var end = line.IndexOf("\\n"u8);
        if (!line.StartsWith(prefix) || end < 0 || http.Request.Path != "/images/load"
            || Loaded.Count == MaxLoadedImages)
            return;
        Loaded.Add(Encoding.UTF8.GetString(line[prefix.Length..end]));
        http.Features.Set(this);
        http.Features.Get<AuditTarget>()?.Name = string.Join(", ", Loaded);
    }
}
