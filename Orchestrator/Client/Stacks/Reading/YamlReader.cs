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

    private readonly string _text;
    private readonly Scanner _scanner;
    private readonly Parser _parser;
    private readonly ComposeFile _file;
    private readonly ProblemList _problems;
    private readonly Dictionary<string, YamlValue> _anchors = new(StringComparer.Ordinal);
    private bool _allowsDuplicates;
    private long _size;
    private string? _lastKey;
    private Mark _last = Mark.Empty;

    private YamlReader(string text, ComposeFile file, ProblemList problems)
    {
        _scanner = new Scanner(new StringReader(text));
        (_text, _parser, _file, _problems) = (text, new Parser(_scanner), file, problems);
    }

    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static YamlValue Read(string text, ComposeFile file, ProblemList problems) =>
        Parse(new YamlReader(text, file, problems), reader => reader.ReadDocument());

    /// <summary>Reads all documents. A key may be repeated with the same scalar, as templates often do.</summary>
    /// <exception cref="ComposeException">the text is invalid or too large</exception>
    public static List<YamlValue> ReadAll(
        string text, ComposeFile file, ProblemList problems, Func<YamlValue, bool>? isLast = null) =>
        Parse(new(text, file, problems) { _allowsDuplicates = true }, reader => reader.ReadDocuments(isLast));

    private static T Parse<T>(YamlReader reader, Func<YamlReader, T> read)
    {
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
                _allowsDuplicates = reader._allowsDuplicates,
            }, read);
        }
        catch (YamlException e)
        {
            // The error for a tab has the line of the enclosing value, but the scanner has stopped at the tab.
            var isTab = e.Message.Contains(" tab ", StringComparison.Ordinal);
            throw reader.SyntaxError(isTab ? reader._scanner.CurrentPosition : e.Start, e.Message);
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

    private List<YamlValue> ReadDocuments(Func<YamlValue, bool>? isLast)
    {
        var documents = new List<YamlValue>();
        NextEvent(); // the start of the stream
        while (NextEvent() is not StreamEnd) // the start of a document
        {
            documents.Add(ReadValue(0));
            if (isLast?.Invoke(documents[^1]) == true)
                break;
            NextEvent(); // the end of the document
            _anchors.Clear();
        }
        return documents;
    }

    private ComposeException SyntaxError(Mark at, string reason) => TemplateError(at) ?? _problems.Fatal(LocationOf(at),
        $"invalid YAML: {reason.TrimEnd('.')}; check the indentation and quotes in this line and the adjacent lines, "
        + "and remove tabs, non-breaking spaces and byte order marks" + SeparatorHint);

    private string SeparatorHint => _allowsDuplicates ? "; put a line --- between objects" : "";

    /// <summary>Detects a template in the line of an error or an adjacent one.</summary>
    private ComposeException? TemplateError(Mark at)
    {
        foreach (var (index, line) in _text.Split('\n').Index().Skip((int)at.Line - 2).Take(3))
            if (UnquotedTemplate().IsMatch(line))
                return _problems.Fatal(new SourceLocation(_file, index + 1), "this line has an unrendered template: "
                    + "render the file first, as with helm template, or quote a value that starts with {{");
        return null;
    }

    [GeneratedRegex("""^(?:[^#"']*[:-] )? *\{\{""")]
    private static partial Regex UnquotedTemplate();

    /// <summary>A byte order mark, or a non-breaking space where a space would be syntax. The parser takes both for
    /// text, so a key would silently change its name or its parent.</summary>
    [GeneratedRegex(@"\uFEFF|(?:^|:)\u00A0")]
    private static partial Regex InvisibleCharacter();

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
            Scalar { Style: ScalarStyle.Plain } text when InvisibleCharacter().IsMatch(text.Value) =>
                throw InvisibleCharacterError(text),
            Scalar text => AddSize(next, new YamlText(text.Value, IsText(text), location)),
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

    /// <summary>Quotes nothing after a colon, because a value may be a secret.</summary>
    private ComposeException InvisibleCharacterError(Scalar text)
    {
        var subject = text.IsKey || _lastKey is null
            ? $"the key {Excerpt.Of(text.Value.Split(':')[0].Trim('\uFEFF', '\u00A0', ' '))}"
            : $"the value of {Excerpt.Of(_lastKey)}";
        return ErrorAt(text, text.Value.Contains('\uFEFF', StringComparison.Ordinal)
            ? $"{subject} contains a byte order mark: remove it, or pass joined files separately"
            : $"{subject} contains a non-breaking space: replace it with a regular space");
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
                throw TemplateError(_last) ?? _problems.Fatal(location, "a list or a map cannot be used as a key");
            _lastKey = key.Text;
            var value = ReadValue(depth + 1);
            if (key is { Text: MergeKey, IsQuoted: false })
                merged.AddRange(MergeSources(value));
            else if (!byKey.TryGetValue(key.Text, out var first))
                byKey.Add(key.Text, new YamlEntry(key.Text, key.Location, value));
            else if (!IsAllowedDuplicate(first.Value, value))
                _problems.Error(key.Location, $"duplicate key {key.Text}: first defined on line "
                    + $"{first.KeyLocation.Line}{(depth == 0 ? SeparatorHint : "")}");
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

    private SourceLocation LocationOf(Mark mark) => new(_file, (int)Math.Max(1, mark.Line));
}
