# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds the places in one C file, with libclang."""

import hashlib
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from clang.cindex import Cursor, CursorKind as Kind, Diagnostic, Index, StorageClass, TypeKind

from place import Place, Refusal

FLUSHES = ("fsync", "fdatasync", "sync_directory", "disk_flush")
ASSERTION = re.compile(r"(assert|INVARIANT|\w*check_invariants)\(")
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S)
CALL_OR_ASSIGNMENT = re.compile(r"[\w)\]]\(|\+\+|--|(?<![=!<>])=(?!=)|<<=|>>=")
JUMPS = (Kind.RETURN_STMT, Kind.BREAK_STMT, Kind.CONTINUE_STMT, Kind.GOTO_STMT)
WITH_ONE_BODY = (Kind.FOR_STMT, Kind.WHILE_STMT, Kind.SWITCH_STMT, Kind.CASE_STMT, Kind.DEFAULT_STMT, Kind.LABEL_STMT)
# Where one of the first four is read, libclang shows a conversion around it, and that is the value.
NO_VALUES = (Kind.DECL_REF_EXPR, Kind.MEMBER_REF_EXPR, Kind.ARRAY_SUBSCRIPT_EXPR, Kind.PAREN_EXPR, Kind.INIT_LIST_EXPR)


@dataclass
class Function:
    name: str  # empty for the initializers outside of functions
    is_static: bool = False
    is_check: bool = False
    uses: set[str] = field(default_factory=set)
    uses_in_checks: set[str] = field(default_factory=set)
    places: list[Place] = field(default_factory=list)
    values: list[Place] = field(default_factory=list)  # never drawn


def read_source(path: Path) -> str:
    """With one character for each byte, because libclang counts bytes."""
    return path.read_bytes().decode("latin-1")


def code_of(source: str) -> str:
    return COMMENT_OR_LITERAL.sub(lambda match: (" " if match[0][0] == "/" else '"') * len(match[0]), source)


def identifiers(code: str) -> set[str]:
    """Except for the members of structures."""
    return set(re.findall(r"(?<!\.)(?<!->)\b[A-Za-z_]\w*", code))


def span(node: Cursor) -> tuple[int, int]:
    return node.extent.start.offset, node.extent.end.offset


def statements(node: Cursor, children: list[Cursor]) -> range:
    """Which of the children are statements."""
    if node.kind in WITH_ONE_BODY:
        return range(len(children) - 1, len(children))
    ranges = {Kind.COMPOUND_STMT: range(len(children)), Kind.IF_STMT: range(1, len(children)), Kind.DO_STMT: range(1)}
    return ranges.get(node.kind, range(0))


def ends_with_jump(node: Cursor) -> bool:
    if node.kind == Kind.COMPOUND_STMT:
        return any(child.kind in JUMPS for child in node.get_children())
    return node.kind in JUMPS


class FunctionReader:
    """What a macro expands to has the position of the macro. So each node is compared with the text at its position."""

    def __init__(self, source: str, code: str) -> None:
        self.source, self.code = source, code
        self.found: list[tuple[int, int, str, int]] = []
        self.checks: list[tuple[int, int]] = []

    def text(self, node: Cursor) -> str:
        return self.code[slice(*span(node))]

    def add(self, node: Cursor, kind: str, value: int) -> None:
        text = self.text(node)
        is_dropped_already = any(other[:2] == span(node) and other[2] != "guard" for other in self.found)
        if text and text.count("(") == text.count(")") and not is_dropped_already:
            self.found.append((*span(node), kind, value))

    def operator(self, node: Cursor) -> str:
        if node.kind != Kind.BINARY_OPERATOR:
            return ""
        left, right = node.get_children()
        return self.code[span(left)[1]:span(right)[0]].strip()

    def only_checks(self, node: Cursor) -> bool:
        if ASSERTION.match(self.code, span(node)[0]):
            return True
        if not re.search("assert|INVARIANT|invariants", self.text(node)):
            return False
        children = list(node.get_children())
        bodies = [children[i] for i in statements(node, children) if children[i].kind != Kind.DECL_STMT]
        return bool(bodies) and ("invariants_are_checked" in self.code[span(node)[0]:span(bodies[0])[0]]
                                 or all(map(self.only_checks, bodies)))

    def visit_expression(self, node: Cursor) -> None:
        if not any(word in self.text(node) for word in ("&&", "||", *FLUSHES)):
            return
        if node.kind == Kind.CALL_EXPR and node.spelling in FLUSHES and self.text(node).startswith(node.spelling):
            self.add(node, "flush", node.type.get_canonical().kind == TypeKind.BOOL)
        operator = self.operator(node)
        for child in node.get_children():
            if operator in ("&&", "||") and self.operator(child) != operator:
                self.add(child, "operand", operator == "&&")
            self.visit_expression(child)

    def visit_statement(self, node: Cursor) -> None:
        if self.only_checks(node):
            self.checks.append(span(node))
            return
        text, children = self.text(node), list(node.get_children())
        bodies = statements(node, children)
        is_macro = node.kind == Kind.DO_STMT and not re.match(r"do\b", text)
        if (is_macro or node.kind in (Kind.CALL_EXPR, Kind.CSTYLE_CAST_EXPR)) and self.code.startswith(");", span(node)[1] - 1):
            self.add(node, "call", 0)
        elif node.kind == Kind.IF_STMT and len(children) == 2 and re.match(r"if\b", text):
            self.add(children[0], "guard", not ends_with_jump(children[1]))
        if is_macro or not bodies:
            if not text.startswith("static"):
                self.visit_expression(node)
            return
        for index, child in enumerate(children):
            if self.text(child).startswith("if (!invariants_are_checked()"):
                self.checks.append((span(child)[0], span(node)[1]))
                break
            (self.visit_statement if index in bodies else self.visit_expression)(child)

    def values(self, node: Cursor) -> Iterator[tuple[int, int, str, int]]:
        text, children = self.text(node), list(node.get_children())
        is_constant = node.kind == Kind.DECL_REF_EXPR and node.referenced.kind == Kind.ENUM_CONSTANT_DECL
        is_value = is_constant or (node.kind.is_expression() and node.kind not in NO_VALUES)
        if is_value and re.match(r"[^.\[]", text) and text.count("(") == text.count(")"):
            yield *span(node), "value", 0
        for child in children[node.kind in (Kind.CALL_EXPR, Kind.CASE_STMT):]:
            yield from self.values(child)

    def places(self, prefix: str, found: Iterable[tuple[int, int, str, int]]) -> Iterator[Place]:
        seen: Counter[str] = Counter()
        for start, end, kind, value in sorted(found):
            # A word such as `true` is frequent. By its rank alone, an edit could move the place unnoticed.
            is_word = kind == "value" and re.fullmatch(r"\w+", self.code[start:end])
            first = max(self.code.rfind(mark, 0, start) for mark in ";{}") + 1 if is_word else start
            key = kind + "".join((self.code[first:start] + self.source[start:end]).split())
            seen[key] += 1
            digest = hashlib.sha256(f"{key} {seen[key]}".encode()).hexdigest()[:6]
            has_effects = kind == "value" or (kind != "guard" and bool(CALL_OR_ASSIGNMENT.search(self.code, start, end)))
            yield Place(f"{prefix}:{kind}:{digest}", start, end, self.source[start:end], int(value), has_effects)

    def read(self, file: str, node: Cursor, with_values: bool) -> Function:
        body = next(child for child in node.get_children() if child.kind == Kind.COMPOUND_STMT)
        self.visit_statement(body)
        function = Function(node.spelling, node.storage_class == StorageClass.STATIC)
        position, last = span(body)
        for start, end in [*self.checks, (last, last)]:
            function.uses |= identifiers(self.code[position:start])
            function.uses_in_checks |= identifiers(self.code[start:end])
            position = end
        function.places = list(self.places(f"{file}:{function.name}", self.found))
        function.values = list(self.places(f"{file}:{function.name}", set(self.values(body)) if with_values else ()))
        is_named_check = "check" in function.name.split("_") and bool(self.checks) and all(
            "check" in place.text.partition("(")[0] for place in function.places if place.kind == "call")
        function.is_check = function.name.endswith("check_invariants") or (
            node.result_type.kind == TypeKind.VOID and (is_named_check or self.checks == [span(body)]))
        return function


def parse(root: Path, file: str, options: list[str], only: Collection[str] = ()) -> list[Function]:
    """Reads all functions, or only those that are named. Only the named ones get their values."""
    unit = Index.create().parse(str(root / file), ["-w", *options])
    for diagnostic in unit.diagnostics:
        if diagnostic.severity >= Diagnostic.Error:
            raise Refusal(f"cannot parse {file}: {diagnostic}")
    source = read_source(root / file)
    code, functions = code_of(source), [Function("")]
    for node in unit.cursor.get_children():
        if node.kind not in (Kind.FUNCTION_DECL, Kind.VAR_DECL) or not node.is_definition():
            continue
        if node.location.file.name != str(root / file) or (only and node.spelling not in only):
            continue
        if node.kind == Kind.VAR_DECL:
            functions[0].uses |= identifiers(code[slice(*span(node))])
        else:
            functions.append(FunctionReader(source, code).read(file, node, bool(only)))
    return functions
