using System.Collections.Concurrent;
using System.Text;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>
/// Holds the secrets and configs received from managers, and the files that tasks read. Both are in memory only.
/// The files survive a daemon restart; the received content does not, and is requested again. Thread-safe.
/// A secret with a driver gets its value for each task from a plugin (<see cref="ProvidedSecret"/>), as in Docker. An
/// "upload" is a secret that holds a packed file or folder from the user's project, which is unpacked and mounted.
/// </summary>
/// <param name="root">a tmpfs folder, present only while it has content; empty if the host cannot provide one</param>
internal sealed class TaskFileStore(string root)
{
    private const UnixFileMode OwnerOnly = DurableFile.OwnerOnlyDirectory;

    /// <summary>Lets other users traverse the root to reach their own folders.</summary>
    private const UnixFileMode Traversable = OwnerOnly | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Separates the task's id from the name of an init container or sidecar.</summary>
    private const char NameSeparator = '+';

    private Lock _lock = new();
    private ImmutableDictionary<FileId, SecretOrConfigContent> _received =
        ImmutableDictionary<FileId, SecretOrConfigContent>.Empty;

    private TaskTokenSet _tokens = new();

    private readonly ConcurrentDictionary<(TaskId Task, FileId Secret), (RuntimeFailure Kind, string Text)>
        _pluginFailures = new();

    public bool IsAvailable => root.Length > 0;

    public ImmutableArray<FileId> ReceivedIds => [.. Volatile.Read(ref _received).Keys];

    /// <summary>A store with the same folder and only these contents, which this store does not get.</summary>
    public TaskFileStore With(IEnumerable<SecretOrConfigContent> contents) =>
        new(root) { _lock = _lock, _received = contents.ToImmutableDictionary(content => content.Id) };

    public void Apply(SecretOrConfigSet set)
    {
        lock (_lock)
            _received = _received.RemoveRange(set.Removed)
                .SetItems(set.Put.Select(content => KeyValuePair.Create(content.Id, content)));
    }

    public void Apply(ProvidedSecret value)
    {
        var key = (value.TaskId, value.Id);
        if (value.Data.IsEmpty || !IsAvailable)
        {
            _pluginFailures[key] = (RuntimeFailure.Pending, value.Error);
            return;
        }
        lock (_lock)
            try
            {
                CreateRoot();
                PluginSecretsOf(value.TaskId).Add(value.Id, value.Data);
                _pluginFailures.TryRemove(key, out _);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _pluginFailures[key] = (RuntimeFailure.Rejected, e.Message);
            }
    }

    /// <summary>Renews the tokens of the tasks that are already prepared.</summary>
    /// <returns>the error of a token that could not be written, or null</returns>
    public Exception? Apply(TaskTokenSet set)
    {
        Exception? failure = null;
        lock (_lock)
        {
            _tokens = set;
            foreach (var (task, token) in set.Tokens)
            {
                var path = IsAvailable ? AccountFolderOf(new TaskId(task)) : null;
                if (path is not null && Directory.Exists(path))
                    FileErrors.Try(() => new ServiceAccountFolder(path).Write(token, set), e => failure = e);
            }
        }

        return failure;
    }

    /// <inheritdoc cref="ServiceAccountFolder.Create"/>
    /// <returns>null if the task has no service account</returns>
    /// <exception cref="RuntimeException">Pending: it has no token; Rejected: the files cannot be written</exception>
    public ServiceAccountFolder? PrepareAccount(Assignment task, bool isMounted)
    {
        if (ServiceOptions.ServiceAccount.Read(task.ServiceLabels) is not { Length: > 0 } name)
            return null;
        RequireAvailable("service account tokens");
        lock (_lock)
        {
            if (!_tokens.Tokens.TryGetValue(task.TaskId.Value, out var token))
                throw RuntimeException.Pending(
                    $"waiting for a token of service account {name}: see swarmnet service-account ls"
                    + Namespaces.Flag(task.Namespace));
            var folder = new ServiceAccountFolder(AccountFolderOf(task.TaskId), string.Join(',', _tokens.Hosts));
            RuntimeException.RejectOnIoError("cannot write the task's service account token: ", () =>
            {
                CreateRoot();
                folder.Create(Namespaces.FromStored(task.Namespace), isMounted);
                folder.Write(token, _tokens);
            });
            return folder;
        }
    }

    /// <inheritdoc cref="VerifyFiles"/>
    public void VerifyAccount(Assignment task)
    {
        if (ServiceOptions.ServiceAccount.Read(task.ServiceLabels).Length > 0
            && !Directory.Exists(AccountFolderOf(task.TaskId)))
            throw Lost("the task's service account token was lost because the host restarted after it was prepared");
    }

    /// <summary>Writes the task's files unless they already exist.</summary>
    /// <param name="container">the result of <see cref="ContainerSetup.Apply"/></param>
    /// <param name="nameInPod">its name in the pod; empty for the main container</param>
    /// <returns>null if the container references no secrets or configs</returns>
    /// <exception cref="RuntimeException">Pending: not received yet; Rejected: this host cannot create them</exception>
    public TaskFolder? Prepare(ContainerSpec container, TemplateContext task, string nameInPod = "")
    {
        if (container.HasUploads())
            container = container with { Secrets = container.Secrets.RemoveAll(Uploads.IsUpload) };
        if (!container.UsesFiles)
            return null;
        RequireAvailable("secrets and configs");
        var folder = new TaskFolder(FolderOf(task.TaskId, nameInPod), container.Secrets, container.Configs);
        if (Directory.Exists(folder.Path))
            return folder.DetectNoExec();
        var (secrets, configs) = (SecretContents(container, task.TaskId), Contents("config", container.Configs));
        var context = task with { Lookups = LookupsOf(container, secrets, configs) };
        WriteFolder(folder, [.. secrets.Concat(configs).Select(file => (file.Reference, Render(file, context)))]);
        return folder.DetectNoExec();
    }

    /// <summary>As <see cref="Prepare"/>, for the secrets that hold uploaded files.</summary>
    /// <returns>null if the container has none</returns>
    public TaskFolder? PrepareUploads(ContainerSpec container, TaskId task, string nameInPod = "")
    {
        if (!container.HasUploads())
            return null;
        var folder = UploadsOf(task, container, nameInPod);
        lock (_lock)
            try
            {
                CreateRoot();
                if (!folder.Exists)
                    folder.Write(Contents("secret", folder.Secrets).Select(file => file.Content.Data));
                return folder.Mounts();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
            {
                throw RuntimeException.Rejected($"cannot unpack the task's uploaded files: {e.Message}", e);
            }
    }

    /// <summary>As <see cref="Prepare"/>, for an executable that the daemon itself supplies.</summary>
    public TaskFolder PrepareProgram(TaskId task, string target, byte[] content)
    {
        RequireAvailable("the task's program");
        var file = new FileReference { Id = default, Name = "program", Target = target, Mode = 0b101_101_101 };
        var folder = new TaskFolder(FolderOf(task) + ".program", [], [file]);
        if (!Directory.Exists(folder.Path))
            WriteFolder(folder, [(file, content)]);
        return folder;
    }

    internal UploadFolder UploadsOf(TaskId task, ContainerSpec container, string nameInPod) =>
        new(FolderOf(task, nameInPod) + ".uploads", container);

    /// <summary>The configs, then the secrets, that the container gets as environment variables.</summary>
    /// <exception cref="RuntimeException">Pending: a manager has to send them first; Rejected: bad template</exception>
    public ImmutableArray<VariableSource> VariablesOf(ContainerSpec container, TemplateContext task)
    {
        var (secrets, configs) = (SecretContents(container, task.TaskId), Contents("config", container.Configs));
        var context = task with { Lookups = LookupsOf(container, secrets, configs) };
        return [.. Variables("config", configs), .. Variables("secret", secrets)];

        IEnumerable<VariableSource> Variables(string kind, ImmutableArray<ReceivedFile> files) =>
            files.Where(file => file.Reference.IsVariable()).Select(file => new VariableSource(
                file.Reference.VariableName()!, $"{kind} {file.Reference.Name}", Render(file, context),
                IsSecret: kind == "secret" || file.Content.IsTemplate)); // a template can include a secret
    }

    /// <summary>The container's secrets, as files or as variables. Uploaded project files do not count.</summary>
    /// <inheritdoc cref="VariablesOf"/>
    public IEnumerable<string> ValuesToRedact(ContainerSpec container, TemplateContext task) =>
        VariablesOf(container, task).Where(variable => variable.IsSecret).Select(variable => variable.Data)
            .Concat(SecretContents(container, task.TaskId)
                .Where(file => !file.Reference.IsUpload()).Select(file => file.Content.Data))
            .Select(data => Encoding.UTF8.GetString(data.Span));

    public bool HasTemplateWith(ContainerSpec container, ReadOnlySpan<byte> text)
    {
        foreach (var file in container.Secrets.Concat(container.Configs))
            if (Volatile.Read(ref _received).GetValueOrDefault(file.Id) is { IsTemplate: true } content
                && content.Data.Span.IndexOf(text) >= 0)
                return true;
        return false;
    }

    /// <summary>Call before a start: Docker would mount empty directories in place of missing secrets.</summary>
    /// <exception cref="RuntimeException">Rejected: the host has restarted since they were written</exception>
    public void VerifyFiles(TaskId task, ContainerSpec container, string nameInPod = "")
    {
        var hasFiles = !container.Secrets.Concat(container.Configs).All(file => file.IsVariable() || file.IsUpload());
        var lacksUploads = container.HasUploads() && !UploadsOf(task, container, nameInPod).Exists;
        var lacksFiles = hasFiles && !Directory.Exists(FolderOf(task, nameInPod));
        if (lacksFiles || lacksUploads || container.Secrets.Any(secret => LacksPluginSecret(task, secret)))
            throw Lost("the task's secrets and configs were lost because the host restarted after it was prepared");
    }

    public void Remove(TaskId task) => RemoveWhere(owner => owner == task);

    /// <summary>Removes the files of all other tasks, which a killed daemon may have left behind.</summary>
    public void RemoveAllExcept(IEnumerable<TaskId> tasks)
    {
        var kept = tasks.ToHashSet();
        RemoveWhere(owner => !kept.Contains(owner));
    }

    private void RequireAvailable(string purpose)
    {
        if (!IsAvailable)
            throw RuntimeException.Rejected(
                $"this host has no in-memory file system for {purpose}: mount a tmpfs at /run");
    }

    private bool LacksPluginSecret(TaskId task, FileReference secret) =>
        Volatile.Read(ref _received).GetValueOrDefault(secret.Id) is { Driver.Length: > 0 }
        && !PluginSecretsOf(task).Has(secret.Id);

    private void RemoveWhere(Func<TaskId, bool> hasEnded)
    {
        if (!IsAvailable)
            return;
        foreach (var key in _pluginFailures.Keys.Where(key => hasEnded(key.Task)))
            _pluginFailures.TryRemove(key, out _);
        lock (_lock)
        {
            if (!Directory.Exists(root))
                return;
            foreach (var folder in Directory.GetDirectories(root).Where(folder => hasEnded(OwnerOf(folder))))
                TaskFolder.Delete(folder);
            if (!Directory.EnumerateFileSystemEntries(root).Any())
                Directory.Delete(root);
        }
    }

    /// <summary>Atomic: the folder gets its final name only when it is complete.</summary>
    private void WriteFolder(
        TaskFolder folder, ImmutableArray<(FileReference Reference, ReadOnlyMemory<byte> Data)> files)
    {
        var staging = folder with { Path = folder.Path + ".new" };
        lock (_lock)
            try
            {
                CreateRoot();
                TaskFolder.Delete(staging.Path);
                Directory.CreateDirectory(staging.Path, OwnerOnly);
                foreach (var (file, (reference, data)) in staging.Files.Zip(files))
                    WriteFile(file.Path, reference, data);
                Directory.Move(staging.Path, folder.Path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                TaskFolder.Delete(staging.Path);
                throw RuntimeException.Rejected($"cannot write the task's secrets and configs: {e.Message}", e);
            }
    }

    /// <summary>If the parent is world-writable, another user may have created this path first.</summary>
    private void CreateRoot()
    {
        Directory.CreateDirectory(root);
        if (new DirectoryInfo(root).LinkTarget is not null)
            throw new IOException($"{root} is a symbolic link: remove it");
        TaskFolder.SetOwnerAndMode(root, 0, 0, Traversable);
    }

    private string FolderOf(TaskId task, string nameInPod = "") =>
        Path.Combine(root, nameInPod.Length == 0 ? task.Value : $"{task}{NameSeparator}{nameInPod}");

    private string AccountFolderOf(TaskId task) => FolderOf(task) + ".account";

    private PluginSecrets PluginSecretsOf(TaskId task) => new(FolderOf(task) + ".provided");

    private static TaskId OwnerOf(string folder) => new(Path.GetFileName(folder).Split('.', NameSeparator)[0]);

    private ImmutableArray<ReceivedFile> Contents(string kind, ImmutableArray<FileReference> references) =>
    [
        .. references.Select(file => new ReceivedFile(file, Volatile.Read(ref _received).GetValueOrDefault(file.Id)
            ?? throw RuntimeException.Pending($"waiting for a manager to send {kind} {file.Name}"))),
    ];

    private ImmutableArray<ReceivedFile> SecretContents(ContainerSpec container, TaskId task) =>
        [.. Contents("secret", container.Secrets).Select(file => WithPluginValue(task, file))];

    private ReceivedFile WithPluginValue(TaskId task, ReceivedFile secret)
    {
        if (secret.Content.Driver.Length == 0)
            return secret;
        var value = PluginSecretsOf(task).Find(secret.Content.Id) ?? throw Missing(task, secret);
        return secret with { Content = secret.Content with { Data = value } };
    }

    private RuntimeException Missing(TaskId task, ReceivedFile file)
    {
        var subject = $"secret {file.Reference.Name} from plugin {file.Content.Driver}";
        if (!_pluginFailures.TryGetValue((task, file.Content.Id), out var failure))
            return RuntimeException.Pending($"waiting for {subject}");
        if (failure.Kind == RuntimeFailure.Pending)
            return RuntimeException.Pending($"waiting for {subject}: {failure.Text}");
        return RuntimeException.Rejected($"cannot store {subject}: {failure.Text}");
    }

    private static TemplateLookups LookupsOf(
        ContainerSpec container, ImmutableArray<ReceivedFile> secrets, ImmutableArray<ReceivedFile> configs) => new()
    {
        Variable = name => ValueOf(container.Env, name),
        Secret = name => TextOf(secrets, name),
        Config = name => TextOf(configs, name),
    };

    private static ReadOnlyMemory<byte> Render(ReceivedFile file, TemplateContext task)
    {
        var (reference, content) = file;
        if (!content.IsTemplate)
            return content.Data;
        try
        {
            var template = Encoding.UTF8.GetString(content.Data.Span);
            return LosslessUtf8.Encode(TemplateExpander.ExpandFile(template, task));
        }
        catch (TemplateException e)
        {
            throw RuntimeException.Rejected($"template {reference.Name}: {e.Message}", e);
        }
    }

    private static void WriteFile(string path, FileReference reference, ReadOnlyMemory<byte> data)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, OwnerOnly);
        using (var file = RestrictedFile.OpenWrite(path, FileMode.CreateNew, UnixFileMode.UserWrite))
            file.Write(data.Span);
        TaskFolder.SetOwnerAndMode(
            path, ParseId(reference.User), ParseId(reference.Group), (UnixFileMode)(reference.Mode & 0xFFF));
    }

    /// <summary>The API has already validated the text.</summary>
    internal static uint ParseId(string text) => text.Length == 0 ? 0 : uint.Parse(text);

    private static string? ValueOf(ImmutableArray<string> env, string name) => env
        .LastOrDefault(entry => entry.StartsWith($"{name}=", StringComparison.Ordinal))?[(name.Length + 1)..];

    private static string? TextOf(ImmutableArray<ReceivedFile> files, string name) =>
        files.Where(file => file.Reference.Target == name)
            .Select(file => LosslessUtf8.Decode(file.Content.Data.Span)).FirstOrDefault();

    private static RuntimeException Lost(string message) =>
        new(RuntimeFailure.Rejected, message) { Details = TaskError.Of(TaskErrorKind.HostEvent) };

    private sealed record ReceivedFile(FileReference Reference, SecretOrConfigContent Content);
}
