using System.Text;

namespace Orchestrator.WebUi;

/// <summary>Hands on what is written, a line or what was flushed at a time. From any thread.</summary>
internal sealed class ChunkWriter(Action<string> hand) : TextWriter
{
    private readonly StringBuilder _text = new();
    private readonly Lock _gate = new();

    public override Encoding Encoding => Encoding.UTF8;

    public override void Write(char value) => Write([value]);

    public override void Write(string? value) => Write(value.AsSpan());

    public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

    public override void Write(ReadOnlySpan<char> buffer)
    {
        lock (_gate)
        {
            _text.Append(buffer);
            if (buffer.Contains('\n'))
                Hand();
        }
    }

    public override void Flush()
    {
        lock (_gate)
            Hand();
    }

    private void Hand()
    {
        if (_text.Length == 0)
            return;
        hand(_text.ToString());
        _text.Clear();
    }
}
