using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>The environment of one container. A later definition of a name replaces an earlier one.</summary>
internal sealed class ContainerEnvironment(Workload workload, Field container, ObjectSet set, KeyFiles files)
{
    private const uint FileMode = 0b100_100_100;

    private readonly OrderedDictionary<string, Variable> _variables = new(StringComparer.Ordinal);

    public void Apply(ContainerSpecDto spec, FileReferences references, OptionSet options)
    {
        if (workload.Spec["completionMode"].Text == "Indexed")
            Define("JOB_COMPLETION_INDEX", new Variable("{{.Task.Ordinal}}"));
        foreach (var source in container["envFrom"].Items)
            AddAll(source);
        foreach (var variable in container["env"].Items)
            Add(variable);

        var texts = ExpandedTexts(spec);
        var expands = texts.Exists(text => text.Contains("$(", StringComparison.Ordinal)
            || text.Contains("$$", StringComparison.Ordinal));
        var referencedNames = texts.SelectMany(text => text.Split("$(").Skip(1)).Select(rest => rest.Split(')')[0]);
        if (referencedNames.FirstOrDefault(IsMissingServiceLink) is { } link)
            container.Warn($"$({Excerpt.Of(link)}) is not expanded, because Services set no variables: use DNS");
        options.Set(ContainerOptions.ExpandsVariables, expands ? "true" : null, container);
        var literals = new List<string>();
        foreach (var (name, variable) in _variables)
            if (variable.File is { } file)
                references.Add(file, PodNames.VariableTarget + name, FileMode);
            else
                literals.Add($"{name}={(expands ? variable.Escaped : variable.Text)}");
        spec.Env = literals.Count > 0 ? literals : null;
    }

    /// <summary>The texts in which Kubernetes expands <c>$(NAME)</c>, and reads <c>$$</c> as <c>$</c>.</summary>
    private List<string> ExpandedTexts(ContainerSpecDto spec)
    {
        var values = _variables.Values.Where(variable => !variable.IsLiteral).Select(variable => variable.Text!);
        var probeCommands = container.Entries.Where(entry => entry.Key.EndsWith("Probe", StringComparison.Ordinal))
            .SelectMany(entry => entry.Field["exec"]["command"].Texts);
        return [.. values, .. spec.Command ?? [], .. spec.Args ?? [], .. probeCommands];
    }

    private bool IsMissingServiceLink(string name) => IsName(name) && !_variables.ContainsKey(name)
        && (name.EndsWith("_SERVICE_HOST", StringComparison.Ordinal)
            || name.Contains("_SERVICE_PORT", StringComparison.Ordinal));

    private static bool IsName(string name) => name.All(c => c is > ' ' and <= '~' and not ('=' or '{' or '/'));

    private void AddAll(Field source)
    {
        var (kind, selector) = source["secretRef"].Exists
            ? (KeyFiles.Secret, source["secretRef"])
            : (KeyFiles.ConfigMap, source["configMapRef"]);
        var prefix = source["prefix"].Text ?? "";
        if (!selector.Exists)
            source.Error("set secretRef or configMapRef");
        else if (!IsName(prefix))
            source["prefix"].Error("is not a valid start of a variable name");
        else
            foreach (var (key, file) in files.AllKeys(kind, selector["name"], selector["optional"].IsTrue))
                Define(prefix + key, new Variable(null, file));
    }

    private void Add(Field variable)
    {
        var (name, from) = (variable["name"].Text!, variable["valueFrom"]);
        if (!IsName(name))
            variable["name"].Error($"\"{Excerpt.Of(name)}\" is not a valid variable name");
        else if (!from.Entries.Any())
            AddValue(name, variable["value"]);
        else if (variable["value"].Text is not null)
            variable.Error("value and valueFrom are mutually exclusive");
        else if (from["secretKeyRef"].Exists)
            AddKey(name, KeyFiles.Secret, from["secretKeyRef"]);
        else if (from["configMapKeyRef"].Exists)
            AddKey(name, KeyFiles.ConfigMap, from["configMapKeyRef"]);
        else if (DownwardValues.Of(from, workload, container, set.Namespace) is { } text)
            Define(name, new Variable(text));
    }

    private void AddKey(string name, string kind, Field selector)
    {
        if (files.Resolve(kind, selector["name"], selector["key"], selector["optional"].IsTrue) is { } file)
            Define(name, new Variable(null, file));
    }

    private void AddValue(string name, Field value)
    {
        var (text, self) = (TemplateText.Escape(value.Text ?? ""), $"$({name})");
        var parts = text.Split("$$"); // an escaped dollar sign starts no reference
        if (_variables.TryGetValue(name, out var earlier)
            && parts.Any(part => part.Contains(self, StringComparison.Ordinal)))
        {
            // Bounded, because repeated redefinitions could double the text each time.
            if (earlier.File is not null || (long)earlier.Text!.Length * text.Length > 1 << 24)
                value.Error($"{name} cannot be defined in terms of its earlier value: use two names");
            else
            {
                var escaped = earlier.Escaped;
                text = string.Join("$$", parts.Select(part => part.Replace(self, escaped, StringComparison.Ordinal)));
            }
        }
        Define(name, new Variable(text, IsLiteral: false));
    }

    private void Define(string name, Variable variable)
    {
        _variables.Remove(name);
        _variables.Add(name, variable);
    }

    /// <param name="IsLiteral">false if the text may refer to other variables</param>
    private sealed record Variable(string? Text, KeyFile? File = null, bool IsLiteral = true)
    {
        /// <summary>The text for a container that expands variables.</summary>
        public string Escaped => IsLiteral ? Text!.Replace("$", "$$", StringComparison.Ordinal) : Text!;
    }
}
