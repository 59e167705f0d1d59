using System.Text.Json;
using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Plugins;

/// <summary>Parses and validates <c>plugin.json</c>. Pure.</summary>
internal static class PluginManifestReader
{
    public const int MaxBytes = 64 * 1024;

    private const int MaxSettings = 64;
    private const int MaxTextLength = 500;

    private static readonly string[] Fields =
        ["name", "version", "author", "description", "protocol", "extensionPoints", "command", "settings"];

    private static readonly string[] SettingFields = ["name", "description", "default", "required", "secret"];

    /// <exception cref="FormatException">names the field and the cause</exception>
    public static PluginManifest Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > MaxBytes)
            throw new FormatException($"the file is larger than {MaxBytes / 1024} KiB");
        try
        {
            using var document = JsonDocument.Parse(
                TextFile.Decode(bytes),
                new JsonDocumentOptions
                {
                    CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true,
                    AllowDuplicateProperties = false,
                });
            return ManifestOf(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException) // the latter: an unpaired surrogate
        {
            throw new FormatException($"not valid JSON: {e.Message}");
        }
    }

    private static PluginManifest ManifestOf(JsonElement root)
    {
        if (root.ValueKind != JsonValueKind.Object)
            throw new FormatException("expected a JSON object");
        // First, because a later protocol may have other fields.
        if (!root.TryGetProperty("protocol", out var protocol) || protocol.ValueKind != JsonValueKind.Number
            || !protocol.TryGetInt32(out var number))
            throw new FormatException($"protocol: expected the number {PluginManifest.CurrentProtocol}");
        if (number != PluginManifest.CurrentProtocol)
            throw new FormatException("protocol: this version of swarmnet supports protocol "
                + $"{PluginManifest.CurrentProtocol}, not {number}");
        RequireKnown(root, "", Fields);
        var name = Text(root, "", "name");
        if (!PluginTerms.IsName(name))
            throw new FormatException($"name: {PluginTerms.NameRule}");
        return new PluginManifest
        {
            Name = name,
            Version = Text(root, "", "version") is { Length: > 0 } version
                ? version
                : throw new FormatException("version: a version such as \"1.0.0\" is required"),
            Author = Text(root, "", "author"),
            Description = Text(root, "", "description"),
            Points = Strings(root, "extensionPoints")
                .Aggregate(ExtensionPoints.None, (points, text) => points | PointOf(text)),
            Command = CommandOf(root),
            Settings = SettingsOf(root),
        };
    }

    private static ExtensionPoints PointOf(string text)
    {
        foreach (var point in PluginTerms.AllPoints)
            if (PluginTerms.Of(point)[0] == text)
                return point;
        throw new FormatException($"extensionPoints: unknown value \"{text}\": use "
            + string.Join(", ", PluginTerms.Of(~ExtensionPoints.None)));
    }

    private static ImmutableArray<string> CommandOf(JsonElement root)
    {
        var command = Strings(root, "command");
        return command[0].Length == 0 || command[0][0] == '/' || command[0].Split('/').Contains("..")
            ? throw new FormatException("command: the program must be a relative path within the plugin's folder; "
                + "name an interpreter in the program's #! line")
            : command;
    }

    private static ImmutableArray<PluginSetting> SettingsOf(JsonElement root)
    {
        if (!root.TryGetProperty("settings", out var list))
            return [];
        if (list.ValueKind != JsonValueKind.Array || list.GetArrayLength() > MaxSettings)
            throw new FormatException($"settings: expected a list of up to {MaxSettings} objects");
        ImmutableArray<PluginSetting> settings =
            [.. list.EnumerateArray().Select((setting, index) => SettingOf(setting, $"settings[{index}]."))];
        return settings.GroupBy(setting => setting.Name).FirstOrDefault(group => group.Count() > 1) is { } repeated
            ? throw new FormatException($"settings: \"{repeated.Key}\" is declared twice")
            : settings;
    }

    private static PluginSetting SettingOf(JsonElement element, string path)
    {
        if (element.ValueKind != JsonValueKind.Object)
            throw new FormatException($"{path[..^1]}: expected an object");
        RequireKnown(element, path, SettingFields);
        var setting = new PluginSetting
        {
            Name = Text(element, path, "name"),
            Description = Text(element, path, "description"),
            Default = element.TryGetProperty("default", out _) ? Text(element, path, "default") : null,
            Required = ReadBool(element, path, "required"),
            Secret = ReadBool(element, path, "secret"),
        };
        if (setting.Name.Length is 0 or > 64 || !char.IsAsciiLetter(setting.Name[0])
            || !setting.Name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
            throw new FormatException(
                $"{path}name: use up to 64 letters, digits, '-', '_' and '.', starting with a letter");
        return setting is { Default: not null } and ({ Required: true } or { Secret: true })
            ? throw new FormatException($"{path}default: a required or secret setting cannot have a default")
            : setting;
    }

    private static void RequireKnown(JsonElement element, string path, string[] known)
    {
        foreach (var property in element.EnumerateObject())
            if (!known.Contains(property.Name))
                throw new FormatException(
                    $"unknown field \"{path}{JsonEncodedText.Encode(property.Name)}\": use {string.Join(", ", known)}");
    }

    private static ImmutableArray<string> Strings(JsonElement element, string field) =>
        element.TryGetProperty(field, out var list) && list.ValueKind == JsonValueKind.Array
        && list.GetArrayLength() > 0
            ? [.. list.EnumerateArray().Select(item => Text(item, field))]
            : throw new FormatException($"{field}: expected a list of one or more strings");

    private static string Text(JsonElement element, string path, string field) =>
        element.TryGetProperty(field, out var value) ? Text(value, path + field) : "";

    private static string Text(JsonElement value, string field)
    {
        if (value.ValueKind != JsonValueKind.String)
            throw new FormatException($"{field}: expected a string in quotes");
        return value.GetString() is { Length: <= MaxTextLength } text && !text.Any(char.IsControl)
            ? text
            : throw new FormatException($"{field}: expected one line of up to {MaxTextLength} characters");
    }

    private static bool ReadBool(JsonElement element, string path, string field)
    {
        if (!element.TryGetProperty(field, out var value))
            return false;
        return value.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? value.GetBoolean()
            : throw new FormatException($"{path}{field}: expected true or false");
    }
}
