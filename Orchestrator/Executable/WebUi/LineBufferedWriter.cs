using System.Text;

namespace Orchestrator.Executable.WebUi;

/// <summary>Emits the buffered text after each line break or flush. Thread-safe.</summary>
internal sealed class LineBufferedWriter(Action<string> emit) : TextWriter
{
    private readonly StringBuilder _text = new();
    private readonly Lock _lock = new();

    public override Encoding Encoding => Encoding.UTF8;

    public override void Write(char value) => Write([value]);

    public override void Write(string? value) => Write(value.AsSpan());

    public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

    public override void Write(ReadOnlySpan<char> buffer)
    {
        lock (_lock)
        {
            _text.Append(buffer);
            if (buffer.Contains('\n'))
                Flush();
        }
    }

    public override void Flush()
    {
        lock (_lock)
        {
            if (_text.Length == 0)
                return;
            emit(_text.ToString());
            _text.Clear();
        }
    }
}
