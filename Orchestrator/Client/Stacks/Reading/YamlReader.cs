using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Parses YAML into values, resolving anchors and merge keys.</summary>
internal sealed partial class YamlReader
{
    /// <summary>The maximum expanded size in bytes. Nested aliases could otherwise exhaust memory.</summary>
    public const long MaxSize = 8_000_000;

    private const int MaxDepth = 64;
    private const string MergeKey = "<<";

    /// <summary>A non-breaking space, which YAML does not treat as whitespace.</summary>
    private const char Nbsp = '\u00a0';

    private const string NbspError =
        "this line contains a non-breaking space, perhaps copied from a web page: replace it with a regular space";

    private readonly string _text;
    private readonly Parser _parser;
    private readonly ComposeFile _file;
    private readonly ProblemList _problems;
    private readonly Dictionary<string, YamlValue> _anchors = new(StringComparer.Ordinal);
    private bool _allowsDuplicates;
    private int _linesBefore;
    private long _size;
    private Mark _last = Mark.Empty;

    private YamlReader(string text, ComposeFile file, ProblemList problems) =>
        (_text, _parser, _file, _problems) = (text, new Parser(new StringReader(text)), file, problems);

    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static YamlValue Read(string text, ComposeFile file, ProblemList problems) => Parse(
        new YamlReader(text.Replace("\n\uFEFF", "\n", StringComparison.Ordinal), file, problems),
        reader => reader.ReadDocument());

    /// <summary>Reads all documents. A key may be repeated with the same scalar, as templates often do.</summary>
    /// <param name="parts">the parts of one file, each with the number of its first line</param>
    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static List<YamlValue> ReadAll(
        IEnumerable<(string Text, int Line)> parts, ComposeFile file, ProblemList problems)
    {
        var (documents, size) = (new List<YamlValue>(), 0L);
        foreach (var (text, line) in parts)
        {
            var part = Parse(new YamlReader(text, file, problems)
            {
                _allowsDuplicates = true, _linesBefore = line - 1, _size = size,
            }, reader => reader.ReadDocuments());
            size += part.Sum(document => document.Size);
            documents.AddRange(part);
        }
        return documents;
    }

    private static T Parse<T>(YamlReader reader, Func<YamlReader, T> read)
    {
        var size = reader._size;
        try
        {
            return read(reader);
        }
        catch (YamlException e) when (e.Message.Contains("extra spaces in first line", StringComparison.Ordinal)
            && LeadingBlankLine().IsMatch(reader._text))
        {
            // The scanner rejects this valid form, which Helm's nindent produces. Retry without the spaces.
            return Parse(new(LeadingBlankLine().Replace(reader._text, ""), reader._file, reader._problems)
            {
                _allowsDuplicates = reader._allowsDuplicates, _linesBefore = reader._linesBefore, _size = size,
            }, read);
        }
        catch (YamlException e)
        {
            throw reader.WhitespaceError(e) ?? reader.SyntaxError(e.Start, e.Message);
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            // The parser throws these for indicator characters in an unexpected position.
            throw reader.SyntaxError(reader._last, "unexpected character");
        }
    }

    /// <summary>The spaces of the first 9 blank lines of a block scalar, such as after "key: |".</summary>
    [GeneratedRegex(@"(?<=\n)(?<=[:-] +[|>][+-]? *\r?\n(?: *\r?\n){0,8}) +(?=\r?\n)")]
    private static partial Regex LeadingBlankLine();

    private YamlValue ReadDocument()
    {
        NextEvent(); // the start of the stream
        if (NextEvent() is StreamEnd) // otherwise the start of a document
            return YamlText.Null(new SourceLocation(_file, 1));
        var value = ReadValue(0);
        NextEvent(); // the end of the document
        var next = NextEvent();
        return next is StreamEnd ? value
            : throw ErrorAt(next, "a second YAML document starts here: move it to a separate file");
    }

    private List<YamlValue> ReadDocuments()
    {
        var documents = new List<YamlValue>();
        NextEvent(); // the start of the stream
        while (NextEvent() is not StreamEnd) // the start of a document
        {
            documents.Add(ReadValue(0));
            NextEvent(); // the end of the document
            _anchors.Clear();
        }
        return documents;
    }

    private ComposeException SyntaxError(Mark at, string reason) => NonYamlError(at) ?? _problems.Fatal(LocationOf(at),
        $"invalid YAML: {reason.TrimEnd('.')}; check the indentation and quotes in this line and the adjacent lines");

    /// <summary>Detects Markdown or a template in the line of an error or an adjacent one.</summary>
    private ComposeException? NonYamlError(Mark at)
    {
        foreach (var (index, line) in _text.Split('\n').Index().Skip((int)at.Line - 2).Take(3))
        {
            var location = new SourceLocation(_file, _linesBefore + index + 1);
            if (CodeFence().IsMatch(line))
                return _problems.Fatal(location, "this line has a Markdown code fence (```): remove both fences");
            if (UnquotedTemplate().IsMatch(line))
                return _problems.Fatal(location, "this line has an unrendered template: render the file first, as with "
                    + "helm template, or quote a value that starts with {{");
        }
        return null;
    }

    [GeneratedRegex(@"(?<! )```\w*\s*$")]
    private static partial Regex CodeFence();

    [GeneratedRegex("""^(?:[^#"']*[:-] )? *\{\{""")]
    private static partial Regex UnquotedTemplate();

    /// <summary>Detects tabs and non-breaking spaces in the line of the error or the previous one.</summary>
    private ComposeException? WhitespaceError(YamlException error)
    {
        var lines = _text.ReplaceLineEndings("\n").Split('\n');
        // For a tab, the parser reports the line where the enclosing map begins.
        var isTab = error.Message.Contains("tab as indentation", StringComparison.Ordinal);
        var last = isTab ? lines.Length : Math.Min(error.Start.Line, lines.Length);
        for (var line = Math.Max(1, error.Start.Line - 1); line <= last; line++)
        {
            var text = lines[line - 1];
            var indentation = text[..^text.TrimStart().Length];
            var location = new SourceLocation(_file, _linesBefore + (int)line);
            if (indentation.Contains('\t', StringComparison.Ordinal))
                return _problems.Fatal(location, "this line is indented with a tab: YAML allows only spaces");
            if (!isTab && (indentation.Contains(Nbsp, StringComparison.Ordinal) || HasNbspAfterColon(text)))
                return _problems.Fatal(location, NbspError);
        }
        return null;
    }

    private static bool HasNbspAfterColon(string text) => text.Contains($":{Nbsp}", StringComparison.Ordinal);

    private ParsingEvent NextEvent()
    {
        var next = _parser.Consume<ParsingEvent>();
        _last = next.End;
        return next;
    }

    private YamlValue ReadValue(int depth)
    {
        var next = NextEvent();
        if (depth > MaxDepth)
            throw ErrorAt(next, $"this value is nested more than {MaxDepth} levels deep");
        if (next is AnchorAlias { Value.Value: var alias })
            return AddSize(next, _anchors.GetValueOrDefault(alias)
                ?? throw ErrorAt(next, $"alias *{alias} is used before anchor &{alias} is fully defined"));
        var location = LocationOf(next.Start);
        var value = next switch
        {
            Scalar text when text.Value.Contains('\0', StringComparison.Ordinal) =>
                throw ErrorAt(next, "the value contains a NUL byte"),
            Scalar { Style: ScalarStyle.Plain, Value: var scalar } when scalar.StartsWith(Nbsp)
                || HasNbspAfterColon(scalar) => throw ErrorAt(next, NbspError),
            Scalar text => AddSize(next, ReadText(text, location)),
            SequenceStart => ReadList(location, depth),
            MappingStart => ReadMap(location, depth),
            _ => throw ErrorAt(next, "invalid YAML: a value is missing here"),
        };
        var node = (NodeEvent)next;
        value = ApplyTag(value, node);
        if (!node.Anchor.IsEmpty)
            _anchors[node.Anchor.Value] = value;
        return value;
    }

    private YamlText ReadText(Scalar text, SourceLocation location)
    {
        if (text.Style == ScalarStyle.Plain
            && text.Value is ['“' or '”' or '„' or '‘' or '’', .., '“' or '”' or '‘' or '’'])
            _problems.Warning(location, "typographic quotes become part of the value: to quote it, use straight "
                + "quotes (\" or ')");
        return new YamlText(text.Value, IsText(text), location);
    }

    private static bool IsText(Scalar text) =>
        text.Style != ScalarStyle.Plain || (!text.Tag.IsEmpty && text.Tag.Value == "tag:yaml.org,2002:str");

    private YamlValue AddSize(ParsingEvent at, YamlValue value)
    {
        _size += value.Size;
        return _size <= MaxSize ? value
            : throw ErrorAt(at, $"with all aliases expanded, the file is larger than {MaxSize / 1_000_000} MB");
    }

    private YamlValue ApplyTag(YamlValue value, NodeEvent node) => node.Tag.IsEmpty ? value : node.Tag.Value switch
    {
        "!reset" => YamlText.Null(value.Location) with { Tag = MergeTag.Reset },
        "!override" => value with { Tag = MergeTag.Override },
        ['!', _, ..] other => throw ErrorAt(node, $"unknown tag {other}: only !reset and !override are supported"),
        _ => value,
    };

    private YamlList ReadList(SourceLocation location, int depth)
    {
        var items = ImmutableArray.CreateBuilder<YamlValue>();
        while (!_parser.TryConsume<SequenceEnd>(out _))
            items.Add(ReadValue(depth + 1));
        return new YamlList(items.ToImmutable(), location);
    }

    private YamlMap ReadMap(SourceLocation location, int depth)
    {
        var byKey = new OrderedDictionary<string, YamlEntry>(StringComparer.Ordinal);
        var merged = new List<YamlMap>();
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            if (ReadValue(depth + 1) is not YamlText key)
                throw NonYamlError(_last) ?? _problems.Fatal(location, "a list or a map cannot be used as a key");
            var value = ReadValue(depth + 1);
            if (key is { Text: MergeKey, IsQuoted: false })
                merged.AddRange(MergeSources(value));
            else if (!byKey.TryGetValue(key.Text, out var first))
                byKey.Add(key.Text, new YamlEntry(key.Text, key.Location, value));
            else if (!IsAllowedDuplicate(first.Value, value))
                _problems.Error(
                    key.Location, $"duplicate key {key.Text}: first defined on line {first.KeyLocation.Line}");
        }
        foreach (var entry in merged.SelectMany(source => source.Entries))
            byKey.TryAdd(entry.Key, entry);
        return new YamlMap([.. byKey.Values], location);
    }

    private bool IsAllowedDuplicate(YamlValue first, YamlValue second) =>
        _allowsDuplicates && first is YamlText one && second is YamlText other && one.Text == other.Text;

    private IEnumerable<YamlMap> MergeSources(YamlValue merged) => merged switch
    {
        YamlMap map => [map],
        YamlList list when list.Items.All(item => item is YamlMap) => list.Items.Cast<YamlMap>(),
        _ => throw _problems.Fatal(merged.Location, "<< requires a map or a list of maps, as in <<: *defaults"),
    };

    private ComposeException ErrorAt(ParsingEvent at, string text) => _problems.Fatal(LocationOf(at.Start), text);

    private SourceLocation LocationOf(Mark mark) => new(_file, _linesBefore + (int)Math.Max(1, mark.Line));
}
